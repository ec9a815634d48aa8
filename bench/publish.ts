/**
 * `npm run bench -- publish` measures how fast a backlog of changes is published, the delay from a write to its
 * consumer, and the cost of publishing for writes.
 */

import { parseArgs } from 'node:util'
import { binariesHere } from '../scripts/cluster/binaries.ts'
import { NatsCluster } from '../scripts/cluster/nats.ts'
import { freePorts } from '../scripts/cluster/ports.ts'
import { stopAll } from './contestants.ts'
import { isPinned, makeFolder } from './process.ts'
import { type Cost, cost } from './publish/cost.ts'
import { type Delivery, toFunction, toSubscriber } from './publish/delivery.ts'
import { drain } from './publish/drain.ts'
import type { Servers } from './publish/servers.ts'
import { table } from './report.ts'

const { values } = parseArgs({
  options: {
    changes: { type: 'string', default: '50000' },
    rate: { type: 'string', default: '1000' },
    seconds: { type: 'string', default: '10' },
    rounds: { type: 'string', default: '9' },
    bytes: { type: 'string', default: '1000' },
    servers: { type: 'string', default: '1' },
    /** The sync interval of NATS: `always`, or its default `2m`. */
    sync: { type: 'string', default: 'always' },
    /** Another folder for the files of NATS, to put them on a separate disk. */
    'nats-folder': { type: 'string' },
  },
})
const servers = Number(values.servers)
const nats = new NatsCluster({
  binary: binariesHere().nats,
  folder: await makeFolder(values['nats-folder']),
  port: await freePorts(3 * servers),
  servers,
  sync: values.sync,
})
const setup: Servers = { nats, bytes: Number(values.bytes), running: [] }

try {
  if (!isPinned()) console.error('servers and load cannot be pinned to separate cores, so the figures are unreliable')
  await nats.start()
  const place = values['nats-folder'] ? `in ${values['nats-folder']}` : 'on the same disk'
  const drained = await drain(setup, Number(values.changes))
  const pace = { rate: Number(values.rate), seconds: Number(values.seconds) }
  const lines = [
    [`published, of ${values.changes} that waited`, `${drained.toFixed(0)}/s`],
    ['from write to a subscriber of NATS', deliveryText(await part(toSubscriber(setup, pace)))],
    ['from write to the function of a trigger', deliveryText(await part(toFunction(setup, pace)))],
    [
      'PutItem where changes are published, of that where they are not',
      costText(await part(cost(setup, Number(values.rounds)))),
    ],
  ]
  console.log(
    table([`changes of ${values.bytes} bytes, ${servers} nats-server ${place}, synced ${values.sync}`, ''], lines),
  )
} finally {
  await nats.stop('SIGKILL')
}

/** Runs one measurement and then stops the servers that it started. */
async function part<T>(work: Promise<T>): Promise<T> {
  try {
    return await work
  } finally {
    await stopAll(setup.running.splice(0))
  }
}

function deliveryText({ p50, p99, put, sent }: Delivery): string {
  const figures = `p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms, at ${sent.toFixed(0)}/s`
  return `${figures}; of it the put: ${put.p50.toFixed(1)} and ${put.p99.toFixed(1)} ms`
}

function costText({ throughput, thread, processor }: Cost): string {
  return `throughput ${throughput.toFixed(2)}, CPU ${thread.toFixed(2)} on the thread that takes requests, ${processor.toFixed(2)} on all`
}
