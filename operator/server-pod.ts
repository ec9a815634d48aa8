/** What the programs behind `kubectl tavola` share. They run in a server pod, and take their settings from its variables. */
import { readPem } from '../server/base/files/text-file.ts'

export async function etcdOptionsOf(env: NodeJS.ProcessEnv) {
  const endpoints = env.TAVOLA_ETCD!.split(',')
  const read = (name: string) => readPem(env[`TAVOLA_TLS_${name}`]!)
  const tls = endpoints[0]!.startsWith('https:')
    ? { ca: await read('CA'), certificate: await read('CERT'), key: await read('KEY') }
    : undefined
  return { endpoints, tls, roundTripMs: Number(env.TAVOLA_ROUND_TRIP_MS ?? 0) }
}
