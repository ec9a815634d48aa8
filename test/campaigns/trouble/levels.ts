/** Measures what could leak. */
import type { Installation } from '../../kubelet/installation.ts'
import type { Levels } from './leaks.ts'
import type { Scene } from './steps.ts'

const KIB = 2 ** 10
const MIB = 2 ** 20
const COMPONENTS = ['server', 'storage', 'operator', 'nats']

/** Each component counts with its largest pod. */
export async function measureLevels(scene: Scene): Promise<Levels> {
  const { tavola, teams } = scene
  const levels: Levels = {}
  for (const component of COMPONENTS) {
    const measure = async (pod: string) => {
      const { bytes, descriptors } = await measurePod(tavola, pod)
      return { bytes: bytes - (component === 'storage' ? await blockCacheOf(scene, pod) : 0), descriptors }
    }
    const pods = await Promise.all((await tavola.podsOf(component)).map(measure))
    levels[`${component} memory, MiB`] = Math.max(...pods.map(({ bytes }) => bytes)) / MIB
    levels[`${component}, descriptors`] = Math.max(...pods.map(({ descriptors }) => descriptors))
  }

  // etcd's image has no shell.
  const address = await tavola.kubectl('get pod tavola-etcd-0 --output jsonpath={.status.podIP}')
  const text = await teams[0]!.application.run(
    `console.log(await (await fetch('http://${address}:2381/metrics')).text())`,
  )
  const metric = (name: string) => Number(new RegExp(`^${name} (\\S+)`, 'm').exec(text)![1])
  levels['etcd memory, MiB'] = metric('process_resident_memory_bytes') / MIB
  levels['etcd, descriptors'] = metric('process_open_fds')
  levels['etcd data, KiB'] = metric('etcd_mvcc_db_total_size_in_use_in_bytes') / KIB
  levels['etcd, keys'] = metric('etcd_debugging_mvcc_keys_total')

  const url = 'http://127.0.0.1:8222/jsz?streams=true'
  const nats = JSON.parse(await tavola.kubectl(`exec tavola-nats-0 -- wget -q -O - '${url}'`))
  const streams: { name: string; state: { bytes: number } }[] = nats.account_details.flatMap(
    (account: { stream_detail?: object[] }) => account.stream_detail ?? [],
  )
  const kibibytesOf = (some: typeof streams) => some.reduce((sum, { state }) => sum + state.bytes, 0) / KIB
  levels['nats changes, KiB'] = kibibytesOf(streams.filter(({ name }) => name.includes('-changes-')))
  levels['nats logs, KiB'] = kibibytesOf(streams.filter(({ name }) => !name.includes('-changes-')))
  levels['nats, streams'] = nats.streams
  levels['nats, consumers'] = nats.consumers
  return levels
}

/** Sums the memory without files, and the descriptors, of all processes in the pod's first container. */
async function measurePod(tavola: Installation, pod: string): Promise<{ bytes: number; descriptors: number }> {
  const script = 'grep -hs RssAnon /proc/[0-9]*/status; ls -d /proc/[0-9]*/fd/* 2>/dev/null; true'
  const output = await tavola.kubectl(`exec ${pod} -- sh -c '${script}'`)
  const sizes = [...output.matchAll(/(\d+) kB/g)].map(([, kibibytes]) => Number(kibibytes) * 1024)
  return { bytes: sizes.reduce((sum, size) => sum + size), descriptors: output.split('/fd/').length - 1 }
}

/** The block cache has a limit, but fills too slowly under this load to reach it early. It is left out of the memory. */
async function blockCacheOf({ tavola, teams }: Scene, pod: string): Promise<number> {
  const address = await tavola.kubectl(`get pod ${pod} --output jsonpath={.status.podIP}`)
  const token = await tavola.kubectl(`exec ${pod} -- sh -c 'cat /metrics/token 2>/dev/null; true'`)
  const options = JSON.stringify({ headers: { authorization: `Bearer ${token.trim()}` } })
  const text = await teams[0]!.application.run(
    `console.log(await (await fetch('http://${address}:9090/metrics', ${options})).text())`,
  )
  const bytes = /^tavola_store_memory_bytes\{.*part="block_cache".*\} (\S+)/m.exec(text)?.[1]
  if (bytes === undefined) throw new Error(`The metrics of ${pod} lack the size of its block cache.`)
  return Number(bytes)
}
