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
import { startCluster } from './replicated/tavola.ts'
import { type Competitor, idleShares, turn } from './replicated/turn.ts'
import { median } from './statistics.ts'

const { values } = parseArgs({
  options: {
    /** Each setup is a number of partitions, with `+tls`, `+stream` or `+stream+unpublished`. The first also gets reads. */
    setups: { type: 'string', default: '3,48,500,3+tls,3+stream+unpublished,3+stream' },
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
const folder = await makeFolder()
await chmod(folder, 0o755)
const database = await postgres(2).start(folder, dataset)
const peer: Competitor = { offer: database.offer, roles: () => ({ postgres: database.pids() }) }
const rows: Row[] = []
const idle: string[] = []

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
  await database.fill()
  for (const [i, setup] of values.setups.split(',').entries()) {
    console.error(`measuring ${setup}`)
    const options = { partitions: Number.parseInt(setup, 10), checkout: values.checkout }
    const has = { hasTls: setup.includes('+tls'), hasStream: setup.includes('+stream') }
    const cluster = await startCluster({ ...options, ...has, isUnpublished: setup.includes('+unpublished') }, dataset)
    try {
      await warmUp(cluster, 'PutItem')
      const puts = await compare(setup, 'PutItem', cluster, only('PutItem'))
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
      if (has.hasTls || has.hasStream) continue
      const bare = await jetStreamAlone(cluster, options.partitions, dataset.bytes)
      await compare(setup, 'JetStream alone', bare, only('PutItem')).finally(bare.close)
    } finally {
      await cluster.stop()
    }
  }
} finally {
  console.log(`${rowsText(rows)}\n\n${idle.join('\n')}`)
  await database.stop()
}
process.exit(0)
