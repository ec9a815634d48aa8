/**
 * Damages the files of a stopped etcd or NATS server and restarts it. A NATS server is then made the leader of every
 * stream. Lost entries must be restored from its peers or from a replica.
 */

import { execFile } from 'node:child_process'
import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Server } from '../../../scripts/cluster/process.ts'
import { own } from '../../../scripts/harness/builds.ts'
import type { Random } from '../../../scripts/harness/random.ts'
import { reports } from './administrator.ts'
import { ETCD_MEMBER_DOWN, type Fault, NATS_SERVER_DOWN, type Scene } from './fault.ts'
import { leadStreams } from './stream-leaders.ts'

type Harm = (file: string, random: Random) => void

/** These patterns match a server's stream files and Raft files. */
const MESSAGES = /\/streams\/tavola-[^/]+\/msgs\/[^/]+\.blk$/
const RAFT = /\/_js_\/S-[^/]+\/msgs\/[^/]+\.blk$/

const AWAY_MS = 1500
/** Storage nodes poll idle logs every ten seconds. */
const LEAD_MS = 15_000
const CATCH_UP_MS = 180_000
const MEND_MS = 15_000
const START_MS = 10_000
const WATCH_MS = 5000

const truncated: Harm = file => truncateSync(file, Math.floor(statSync(file).size * 0.6))
const deleted: Harm = file => rmSync(file)
/** Flips one bit at several offsets. */
const flipped: Harm = (file, random) => {
  const [descriptor, { size }] = [openSync(file, 'r+'), statSync(file)]
  for (let i = 0; i < 1 + size / 20_000; i++) {
    const [place, byte] = [random.below(size), Buffer.alloc(1)]
    readSync(descriptor, byte, 0, 1, place)
    byte[0]! ^= 1 << random.below(8)
    writeSync(descriptor, byte, 0, 1, place)
  }
  closeSync(descriptor)
}

const HARMS = { truncated, flipped, deleted }

/** The faults damage one server, or all at once so that only the replicas have the missing entries. */
export const DAMAGES: Record<string, Fault> = {
  ...Object.fromEntries(Object.entries(HARMS).flatMap(damagesBy)),
  'nats-all-truncated': {
    expects: 'what is missing is put back from a replica',
    diagnosis: { causes: ['NatsUnavailable'], lasting: ['NatsServerDown'], isDamage: true },
    log: 'jetstream',
    play: shortenAll,
  },
}

function damagesBy([how, harm]: [string, Harm]): [string, Fault][] {
  const nats: Fault = {
    expects: 'what is missing is put back',
    diagnosis: { ...NATS_SERVER_DOWN, lasting: ['NatsServerDown'], isDamage: true },
    log: 'jetstream',
    play: scene => damageNats(scene, harm),
  }
  const etcd: Fault = {
    expects: 'the member is found out, and replaced',
    diagnosis: ETCD_MEMBER_DOWN,
    play: scene => damageEtcd(scene, harm),
  }
  return [
    [`nats-${how}`, nats],
    [`etcd-${how}`, etcd],
  ]
}

/** Truncates every stream and Raft log on all servers. */
async function shortenAll({ site: { cluster, folder }, diagnosed }: Scene): Promise<string> {
  const { nats } = cluster
  const before = mendedIn(folder)
  await Promise.all(nats!.servers.map(server => server.kill()))
  const files = nats!.servers.flatMap(server => filesUnder(nats!.disk(server)))
  const harmed = files.filter(file => MESSAGES.test(file) || RAFT.test(file))
  for (const file of harmed) truncateSync(file, Math.floor(statSync(file).size * 0.9))
  await diagnosed()
  for (const server of nats!.servers) server.launch()
  // A damaged server may never become healthy. The partitions must answer all the same.
  await Promise.allSettled(nats!.servers.map(server => server.serves()))
  await sleep(MEND_MS)
  const mended = mendedIn(folder) - before
  const whom = `all servers, a tenth of ${harmed.length} files of streams and of Raft; replicas put entries back into ${mended} logs`
  const isStuck = await reports(cluster.endpoints[0]!, 'NatsUnavailable')
  if (!isStuck && !(await reports(cluster.endpoints[0]!, 'LogLost'))) return whom
  if (isStuck) {
    // A stream whose Raft log is damaged on all servers may elect no leader. The manual advises an empty NATS.
    await nats!.stop('SIGKILL')
    for (const server of nats!.servers) await nats!.wipe(server)
    await nats!.start()
  }
  // The lost tenth can hold all messages of a log, which is then never created again without an administrator.
  await promisify(execFile)(process.execPath, [own.main, 'recover', '--yes', `--etcd=${cluster.etcd.urls}`])
  return `${whom}, and ${isStuck ? 'NATS elected no leader and was replaced' : 'others were recovered'}`
}

/** Counts the log repairs that storage nodes have reported. */
function mendedIn(folder: string): number {
  const files = readdirSync(folder).filter(name => /^storage-.*\.log$/.test(name))
  const text = files.map(name => readFileSync(join(folder, name), 'utf8')).join('')
  return text.split('the log had lost entries; they were put back').length - 1
}

async function damageNats({ site: { cluster }, random, diagnosed }: Scene, harm: Harm): Promise<string> {
  const { nats } = cluster
  const server = random.pick(nats!.servers)
  await server.kill()
  const withRaft = random.chance(0.5)
  const files = filesUnder(nats!.disk(server)).filter(file => MESSAGES.test(file) || (withRaft && RAFT.test(file)))
  for (const file of files) harm(file, random)
  await Promise.all([sleep(AWAY_MS), diagnosed(server)])
  // A damaged server may never become healthy, so this does not wait for it.
  server.launch()
  await server.serves().catch(() => {})
  const others = nats!.urls.filter((_, i) => nats!.servers[i] !== server)
  const led = await leadStreams(others, server.name)
  await sleep(LEAD_MS)
  const whom = `${server.name}, ${files.length} files of streams${withRaft ? ' and of Raft' : ''}; then it led ${led} streams`
  if (!(await reports(cluster.endpoints[0]!, 'LogLost'))) return whom
  // The damaged server may lack the old messages of idle logs. The manual advises this step.
  await server.stop()
  await nats!.wipe(server)
  server.launch()
  await server.serves(CATCH_UP_MS)
  return `${whom}, lacked logs, and was emptied`
}

async function damageEtcd({ site: { cluster }, random, diagnosed }: Scene, harm: Harm): Promise<string> {
  const { etcd } = cluster
  const index = random.below(3)
  const member = etcd.members[index]!
  await member.kill()
  harm(join(etcd.disk(member), 'member', 'snap', 'db'), random)
  await Promise.all([sleep(AWAY_MS), diagnosed(member)])
  member.launch()
  if (await staysWell(member)) return `${member.name}, which serves again`
  await member.kill()
  await etcd.replace(index)
  return `${member.name}, which does not serve, and is replaced`
}

/** Watches a damaged member, which may serve until it reads a damaged page and then hang. */
async function staysWell(member: Server): Promise<boolean> {
  // A member that does not start fails the check below.
  await Promise.race([member.serves().catch(() => {}), sleep(START_MS)])
  await sleep(WATCH_MS)
  return member.isServing()
}

function filesUnder(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(file => join(folder, file))
}
