/**
 * `npm run bench -- replicated` compares a cluster with PostgreSQL and two standbys, which all share every core. The
 * clusters run one after another, so that none disturbs the next, and PostgreSQL takes a turn in every round.
 */
import { chmod } from 'node:fs/promises'
import { parseArgs } from 'node:util'
import type { Request, Traffic } from './disk/contestant.ts'
import { type Dataset, QUERY_ITEMS } from './disk/dataset.ts'
import { postgres } from './disk/postgres.ts'
import { makeFolder, unpin } from './process.ts'
import { jetStreamAlone } from './replicated/jetstream.ts'
import { idleText, type Row, rowsText } from './replicated/report.ts'
import { type RunningCluster, startCluster } from './replicated/tavola.ts'
import { type Competitor, idleShares, turn } from './replicated/turn.ts'
import { median } from './statistics.ts'

const { values } = parseArgs({
  options: {
    /** Each setup is a number of partitions, with `+tls`, `+stream` or `+stream+unpublished`. The first also gets reads. */
    setups: { type: 'string', default: '3,48,500,3+tls,3+stream+unpublished,3+stream' },
    /** A second cluster with this setup takes the place of PostgreSQL, and only PutItem is measured. */
    against: { type: 'string' },
    checkout: { type: 'string' },
    items: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    connections: { type: 'string', default: '64' },
  },
})
const dataset: Dataset = { items: Number(values.items), bytes: 1000, perKey: QUERY_ITEMS, order: 'collections' }
const [rounds, seconds, connections] = [Number(values.rounds), Number(values.seconds), Number(values.connections)]
const only = (request: Request, more?: Partial<Traffic>): Traffic => ({ mix: { [request]: 100 }, connections, ...more })

unpin()
const peer = await (values.against ? startSetup(values.against) : startPostgres())
const rows: Row[] = []
const idle: string[] = []

async function startPostgres(): Promise<Competitor & { stop(): Promise<void> }> {
  const folder = await makeFolder()
  await chmod(folder, 0o755)
  const { offer, pids, fill, stop } = await postgres(2).start(folder, dataset)
  await fill().catch(error => stop().then(() => Promise.reject(error)))
  return { offer, roles: () => ({ postgres: pids() }), stop }
}

function startSetup(setup: string, checkout?: string): Promise<RunningCluster> {
  const has = { hasTls: setup.includes('+tls'), hasStream: setup.includes('+stream') }
  const isUnpublished = setup.includes('+unpublished')
  return startCluster({ partitions: Number.parseInt(setup, 10), checkout, ...has, isUnpublished }, dataset)
}

async function compare(setup: string, load: string, own: Competitor, traffic: Traffic): Promise<Row> {
  const row: Row = { setup, load, own: [], peer: [] }
  for (let round = 0; round < rounds; round++) {
    row.own.push(await turn(own, traffic, seconds))
    row.peer.push(await turn(peer, traffic, seconds))
  }
  rows.push(row)
  return row
}

/** Code that is not compiled yet costs several times as much. PostgreSQL gets the same time to fill its buffers. */
async function warmUp(own: Competitor, request: Request): Promise<void> {
  for (const competitor of [own, peer]) await turn(competitor, only(request), seconds)
}

try {
  for (const [i, setup] of values.setups.split(',').entries()) {
    console.error(`measuring ${setup}`)
    const cluster = await startSetup(setup, values.checkout)
    try {
      await warmUp(cluster, 'PutItem')
      const puts = await compare(setup, 'PutItem', cluster, only('PutItem'))
      if (values.against) continue
      if (i === 0) {
        const rate = Math.round(median(puts.own.map(({ perSecond }) => perSecond)) / 2)
        await compare(setup, 'PutItem, half load', cluster, only('PutItem', { rate }))
        await compare(setup, 'PutItem, one connection', cluster, only('PutItem', { connections: 1 }))
        for (const read of ['consistent GetItem', 'Query'] as const) {
          await warmUp(cluster, read)
          await compare(setup, read, cluster, only(read))
        }
      }
      idle.push(idleText(setup, await idleShares(cluster, 2 * seconds)))
      if (setup.includes('+')) continue
      const bare = await jetStreamAlone(cluster, Number(setup), dataset.bytes)
      await compare(setup, 'JetStream alone', bare, only('PutItem')).finally(bare.close)
    } finally {
      await cluster.stop()
    }
  }
} finally {
  console.log(`${rowsText(rows, values.against ?? 'PostgreSQL')}\n\n${idle.join('\n')}`)
  await peer.stop()
}
process.exit(0)
