/** Starts etcd, NATS, three storage nodes and an API server with signatures and encryption, and loads a table. */
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../scripts/cluster/tavola.ts'
import { issue } from '../../test/helpers/certificates.ts'
import type { Dataset } from '../disk/dataset.ts'
import { generate } from '../disk/generator.ts'
import { CREDENTIALS, fill } from '../disk/tavola.ts'
import { drop, makeFolder } from '../process.ts'
import type { Competitor } from './turn.ts'

/** With `isUnpublished`, the NATS for changes is down, so the stream's records are only stored. */
export type Setup = {
  partitions: number
  hasTls: boolean
  hasStream: boolean
  isUnpublished?: boolean
  checkout?: string
}

export type RunningCluster = Competitor & { nats: string[]; stop(): Promise<void> }

const PORTS = 60
const START_MS = 180_000

export async function startCluster(setup: Setup, dataset: Dataset): Promise<RunningCluster> {
  const { partitions, hasTls, hasStream, isUnpublished, checkout } = setup
  const [folder, port] = [await makeFolder(), await freePorts(PORTS)]
  const key = join(folder, 'key')
  await writeFile(key, randomBytes(32).toString('base64'))
  const tls = hasTls ? await issue(folder, 'bench') : undefined
  const environment = {
    ...{ TAVOLA_CREDENTIALS: CREDENTIALS, TAVOLA_ENCRYPTION_KEY_FILE: key },
    ...(isUnpublished && { TAVOLA_CHANGES_NATS: `nats://127.0.0.1:${port + PORTS - 1}` }),
    ...(tls && { TAVOLA_HTTPS_CERT: tls.certificate, TAVOLA_HTTPS_KEY: tls.key, TAVOLA_HTTPS_PORT: String(port + 1) }),
  }
  const main = checkout && resolve(checkout, 'bin/tavola.js')
  const options = { port, folder, partitions, servers: 1, main, tls, environment, patienceMs: START_MS }
  const cluster = await TavolaCluster.prepare(options, console.error)
  await cluster.start()
  await fill(port, dataset, hasStream ? 'NEW_AND_OLD_IMAGES' : undefined)
  const target = { dataset, isSigned: true, port, ...(tls && { port: port + 1, ca: await readFile(tls.ca) }) }
  const roles = Object.entries(Object.groupBy(cluster.processes(), ({ role }) => role))
  return {
    nats: cluster.nats!.urls,
    offer: async traffic => sleep(1000, await generate(target, traffic)),
    roles: () => Object.fromEntries(roles.map(([role, processes]) => [role, processes.map(({ pid }) => pid!)])),
    stop: () => cluster.stop().then(() => drop(folder)),
  }
}
