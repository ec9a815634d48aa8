/** Lists the conditions that must clear by themselves when the faults have ended. */

import { type LeaderRecord, leaderKey, parsePartition } from '../../server/cluster/state/records.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { PARTITIONS } from '../../server/ports/metadata/keys.ts'
import type { World } from './world.ts'

/** Lists leaderless or moving partitions, tables in transition, and processes that are down. */
export function unmetRecoveryConditions(world: World): string[] {
  const { metadata, nodes, servers, options, loggedErrors, reshardRequests } = world
  const partitions = metadata.list(PARTITIONS).map(({ value }) => parsePartition(value))
  const isLed = (id: string) => {
    const leader = metadata.entries.get(leaderKey(id))
    return leader !== undefined && (JSON.parse(leader.value) as LeaderRecord).epoch > 0
  }
  const isSettled = ({ status, globalIndexes, resharding }: TableRecord) =>
    status === 'ACTIVE' && !resharding && globalIndexes.every(index => index.status === 'ACTIVE')
  const names = Array.from({ length: options.nodes }, (_, i) => `n${i}`)
  return [
    ...partitions
      .filter(({ id }) => !isLed(id))
      .map(({ id }) => [`${id} is not led`, ...(loggedErrors.get(id) ?? [])].join(', ')),
    ...partitions.flatMap(({ id, move, lead }) => (move || lead ? `${id} moves ${JSON.stringify(move ?? lead)}` : [])),
    ...metadata
      .list('tables/')
      .filter(({ value }) => !isSettled(JSON.parse(value)))
      .map(({ key, value }) => `${key}: ${value}`),
    ...[...reshardRequests].flatMap(({ process }) => (process.isDead ? [] : `${process.name} begins a resharding`)),
    ...names.filter(node => !nodes.get(node)?.isUp()).map(node => `${node} is not there`),
    ...[...servers].filter(([, { isUp }]) => !isUp()).map(([server]) => `${server} is not there`),
  ]
}
