/**
 * What one region knows about the group of a global table. Regions share no store, so every part can be merged: a
 * member's status only advances, and the later version of a setting wins. The member names are stored and sent to peers.
 */
import { getOwn } from './item.ts'

/** A region that is LEAVING keeps its table. LEFT is the orderly end, and REMOVED the forced one. */
export const MEMBER_STATUSES = ['CREATING', 'ACTIVE', 'LEAVING', 'DELETING', 'LEFT', 'REMOVED'] as const
export type MemberStatus = (typeof MEMBER_STATUSES)[number]

/** `source` is the ID of the member that added this one. `createdAt` is in epoch milliseconds. */
export type Member = { region: string; status: MemberStatus; createdAt: number; source?: string }

/** `value` is JSON text, and `by` is the ID of the member that has set it. `withSettings` explains `version`. */
export type Setting = { value: string; version: number; by: string }

/** Members are listed by ID. A region that leaves and returns gets a new one. */
export type SharedState = { members: Record<string, Member>; settings: Record<string, Setting> }

export type ReplicationGroup = SharedState & {
  /** This region's member ID. */
  self: string
  /** DisassociationProtectionEnabled was set to false for this region. */
  mayDisassociate?: boolean
  /** The peers, by ID, that have shown that this region went back in time. It serves no items while there is one. */
  outdated?: Record<string, Outdated>
}

/**
 * A region that is `behind` lacks writes of its own that the peer has, and gets them back with the named comparison.
 * One that is `too-old` may hold items whose tombstones the peer has removed, so no comparison can repair it.
 */
export type Outdated = { kind: 'behind'; comparison: string } | { kind: 'too-old' }

export type Peer = Member & { id: string }

type Grouped = { group?: ReplicationGroup }

export function isGone({ status }: Pick<Member, 'status'>): boolean {
  return status === 'LEFT' || status === 'REMOVED'
}

export function selfOf(group: ReplicationGroup): Member {
  return group.members[group.self]!
}

/** Returns the other members that are not gone, oldest first. A region that is gone itself has none. */
export function peersOf({ group }: Grouped): Peer[] {
  if (!group || isGone(selfOf(group))) return []
  return Object.entries(group.members)
    .filter(([id, member]) => id !== group.self && !isGone(member))
    .map(([id, member]) => ({ id, ...member }))
    .sort((a, b) => a.createdAt - b.createdAt)
}

/** A table keeps its last group after it has become regional again. */
export function hasGroup<T extends Grouped>(table: T): table is T & Required<Grouped> {
  return table.group !== undefined
}

/** Whether the table has peers. A table that has none may still have a group. */
export function isGlobal<T extends Grouped>(table: T): table is T & Required<Grouped> {
  return peersOf(table).length > 0
}

/** Returns the worst finding of a peer that is still a member, with that peer's region. */
export function outdatedOf(table: Grouped): (Outdated & { region: string }) | undefined {
  const outdated = table.group?.outdated
  if (!outdated) return undefined
  const findings = peersOf(table).flatMap(({ id, region }) => (outdated[id] ? { ...outdated[id], region } : []))
  return findings.find(({ kind }) => kind === 'too-old') ?? findings[0]
}

/** Sets or removes the finding of one peer. */
export function withOutdated(group: ReplicationGroup, peer: string, finding: Outdated | undefined): ReplicationGroup {
  const { [peer]: _, ...outdated } = group.outdated ?? {}
  if (finding) outdated[peer] = finding
  return { ...group, outdated: Object.keys(outdated).length > 0 ? outdated : undefined }
}

export function departedOf({ members }: SharedState): string[] {
  return Object.keys(members).filter(id => isGone(members[id]!))
}

/** Returns what partitions need to know. The number of departures only grows. */
export function regionFenceOf(group: ReplicationGroup): { id: string; departures: number } {
  return { id: group.self, departures: departedOf(group).length }
}

/** Advances the status of a member. It has no effect if the member has a later status already. */
export function withStatus(group: ReplicationGroup, id: string, status: MemberStatus): ReplicationGroup {
  return merged(group, { members: { [id]: { ...group.members[id]!, status } }, settings: {} })
}

export function isLaterSetting(a: Setting, b: Setting | undefined): boolean {
  return !b || (a.version === b.version ? a.by > b.by : a.version > b.version)
}

/** Returns `group` itself if `other` adds nothing. The result does not depend on the order of merges. */
export function merged(group: ReplicationGroup, other: SharedState): ReplicationGroup {
  const rank = (member: Member | undefined) => (member ? MEMBER_STATUSES.indexOf(member.status) : -1)
  const members = Object.entries(other.members)
    .filter(([id, member]) => rank(member) > rank(getOwn(group.members, id)))
    .map(([id, member]) => [id, { ...member, ...getOwn(group.members, id), status: member.status }] as const)
  const settings = Object.entries(other.settings).filter(([name, setting]) =>
    isLaterSetting(setting, getOwn(group.settings, name)),
  )
  if (members.length + settings.length === 0) return group
  return {
    ...group,
    members: { ...group.members, ...Object.fromEntries(members) },
    settings: { ...group.settings, ...Object.fromEntries(settings) },
  }
}

/**
 * Sets values by name. Their version is the time in epoch milliseconds, so the later of two changes wins. It is raised
 * above the known versions of rival settings, so a region with a slow clock can replace what it has seen.
 */
export function withSettings(
  group: ReplicationGroup,
  values: [name: string, value: unknown][],
  now: number,
): ReplicationGroup {
  const subjects = new Set(values.map(([name]) => subjectOf(name)))
  const version = Object.entries(group.settings)
    .filter(([name]) => subjects.has(subjectOf(name)))
    .reduce((least, [, rival]) => Math.max(least, rival.version + 1), Math.floor(now))
  const settings = values.map(([name, value]) => [name, { value: JSON.stringify(value), version, by: group.self }])
  return merged(group, { members: {}, settings: Object.fromEntries(settings) })
}

/** A setting competes with its overrides. Indexes compete with each other and with the billing mode. */
function subjectOf(name: string): string {
  return name.startsWith('index/') ? 'billing' : name.replace(/@.*/, '')
}

/** The highest possible ID. A setting with it replaces its own version, but no later change. */
const OVERRULED = 'ffffffffffff'

/** Replaces a setting that has lost a conflict. Every region that does so writes the same record. */
export function withOverruled(group: ReplicationGroup, name: string, value: unknown): ReplicationGroup {
  const setting = { value: JSON.stringify(value), version: group.settings[name]!.version, by: OVERRULED }
  return merged(group, { members: {}, settings: { [name]: setting } })
}

/** Describes the changes from the time `since` on that have lost a conflict, and were not made again. */
export function overruledChanges({ settings }: SharedState, since = 0): string[] {
  return Object.entries(settings)
    .filter(([, { by, version }]) => by === OVERRULED && version >= since)
    .map(([name]) =>
      name === 'billing' ? 'the switch to PROVISIONED' : `the creation of the ${name.replace('/', ' ')}`,
    )
}

/** Returns the name of the setting that overrides `name` for one member. */
export function overrideOf(name: string, member: string): string {
  return `${name}@${member}`
}

/** Returns the value for `member`, or without one the common value. A later common value ends an override. */
export function settingOf<T>({ settings }: SharedState, name: string, member?: string): T | undefined {
  const common = getOwn(settings, name)
  const override = member === undefined ? undefined : getOwn(settings, overrideOf(name, member))
  const setting = override && isLaterSetting(override, common) ? override : common
  return (setting && (JSON.parse(setting.value) as T | null)) ?? undefined
}
