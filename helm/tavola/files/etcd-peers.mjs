// Sets the peer URL of each etcd member. Members may restart meanwhile.
import { EtcdClient } from './server/ports/etcd/client.ts'

const RETRY_LIMIT_MS = 60_000
const client = new EtcdClient({ endpoints: process.env.ENDPOINTS.split(',') })
const { members } = await client.repeat(etcd => etcd.cluster.memberList({ linearizable: true }), RETRY_LIMIT_MS)
for (const { ID, peerURLs } of members) {
  const [name] = new URL(peerURLs[0]).hostname.split('.')
  const url = process.env.PEER_URL.replace('MEMBER', name)
  if (peerURLs.join() !== url)
    await client.repeat(etcd => etcd.cluster.memberUpdate({ ID, peerURLs: [url] }), RETRY_LIMIT_MS)
  console.log(`${name} has the peer URL ${url}`)
}
client.close()
