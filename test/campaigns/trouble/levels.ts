/** Measures what could leak, and judges whether it has levelled off. */
import { median } from '../../../bench/statistics.ts'
import type { Installation } from '../../kubelet/installation.ts'
import type { Scene } from './steps.ts'

/** The figures by name, such as `storage descriptors`. */
export type Levels = Record<string, number>

const KIB = 2 ** 10
const MIB = 2 ** 20
const COMPONENTS = ['server', 'storage', 'operator', 'nats']
/** The last third may exceed the middle one by this factor and by the slack of its unit. */
const GROWTH = 1.2
const SLACK: Record<string, number> = { MiB: 16, KiB: 1024, descriptors: 20, keys: 50, streams: 2, consumers: 5 }
const MIN_SAMPLES = 6

/** Each component counts with its largest pod. */
export async function measureLevels({ tavola, teams }: Scene): Promise<Levels> {
  const levels: Levels = {}
  for (const component of COMPONENTS) {
    const pods = await Promise.all((await tavola.podsOf(component)).map(pod => measurePod(tavola, pod)))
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

/** Compares the medians of the last two thirds. */
export function judgeLevels(samples: Levels[]): { detail: string; holds: boolean }[] {
  if (samples.length < MIN_SAMPLES) return [{ detail: `${samples.length} samples are too few to judge`, holds: false }]
  const third = Math.floor(samples.length / 3)
  const [middle, last] = [samples.slice(-2 * third, -third), samples.slice(-third)]
  return Object.keys(samples[0]!).map(name => {
    const [before, after] = [middle, last].map(part => median(part.map(levels => levels[name]!))) as [number, number]
    const all = samples.map(levels => Math.round(levels[name]!)).join(' ')
    const detail = `${name}: ${before.toFixed(1)} in the middle third, ${after.toFixed(1)} in the last (${all})`
    return { detail, holds: after <= before * GROWTH + SLACK[name.split(', ')[1]!]! }
  })
}
