/** `kubectl tavola replace-etcd` runs this program in a server pod, with `remove` or `add` and a member's peer URL. */
import { FatalError } from '../server/base/fatal-error.ts'
import { readPem } from '../server/base/text-file.ts'
import { EtcdClient, EtcdUnavailable } from '../server/ports/etcd/client.ts'
import { addEmptyMember, removeLostMember } from '../server/ports/etcd/replacement.ts'
import { INSTALLATION } from '../server/ports/metadata/keys.ts'

async function connect(env: NodeJS.ProcessEnv): Promise<EtcdClient> {
  const endpoints = env.TAVOLA_ETCD!.split(',')
  const read = (name: string) => readPem(env[`TAVOLA_TLS_${name}`]!)
  const tls = endpoints[0]!.startsWith('https:')
    ? { ca: await read('CA'), certificate: await read('CERT'), key: await read('KEY') }
    : undefined
  return new EtcdClient({ endpoints, tls, roundTripMs: Number(env.TAVOLA_ROUND_TRIP_MS ?? 0) })
}

if (import.meta.main) {
  const [step, peerUrl] = process.argv.slice(2)
  const client = await connect(process.env)
  try {
    if (step === 'remove') await removeLostMember(client, peerUrl!, `${process.env.TAVOLA_PREFIX}/${INSTALLATION}`)
    else if (step === 'add') await addEmptyMember(client, peerUrl!)
    else throw new FatalError('Run `kubectl tavola replace-etcd` instead.')
  } catch (error) {
    if (!(error instanceof FatalError || error instanceof EtcdUnavailable)) throw error
    console.error(`tavola: ${error.message}`)
    process.exitCode = 1
  } finally {
    client.close()
  }
}
