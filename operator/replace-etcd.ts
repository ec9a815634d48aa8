/** `kubectl tavola replace-etcd` runs this program in a server pod, with `remove` or `add` and a member's peer URL. */
import { FatalError } from '../server/base/fatal-error.ts'
import { EtcdClient, EtcdUnavailable } from '../server/ports/etcd/client.ts'
import { addEmptyMember, removeLostMember } from '../server/ports/etcd/replacement.ts'
import { INSTALLATION } from '../server/ports/metadata/keys.ts'
import { etcdOptionsOf } from './server-pod.ts'

if (import.meta.main) {
  const [step, peerUrl] = process.argv.slice(2)
  const client = new EtcdClient(await etcdOptionsOf(process.env))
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
