/** The choices of `npm run suite`. Folders select the tests, and each suite first fetches the programs that it needs. */
import { availableParallelism } from 'node:os'
import type { Choices } from './choice.ts'

const fetching = (needs: string, command: string) => `sh scripts/fetch ${needs} && ${command}`
const folders = (...names: string[]) => names.map(name => `'test/${name}/**'`).join(' ')
const ava = (args: string) => `npm run ava -- ${args}`
/** Several files share each process. They must undo their changes to modules and globals. */
const grouped = (args: string) => `npm run ava:groups -- ${args}`
/** The suite consists of the stages that `../suites/plans.ts` lists under its name. */
const plan = (name: string) => `node scripts/suites/run.ts ${name}`
/** Three clusters at a time are too many for two cores: etcd stalls, and leases expire. */
const onKubernetes = (args: string) => fetching('kubernetes', ava(`--timeout=15m --concurrency=2 ${args}`))
const onKubelets = (needs: string, files: string) =>
  fetching(`kubectl kubelet ${needs}`.trim(), ava(`--timeout=30m --concurrency=1 --fail-fast ${files}`))

/** The groups start in this order. The longest come first, so that no core is idle at the end. */
const LOCAL = `'test/simulation/*.test.ts' ${folders('simulation/regions', 'api', 'contract', 'unit', 'linearizability')}`
const NODES = folders('cluster', 'compatibility', 'encryption', 'growth', 'regions')
const SIMULATION = folders('simulation/extended', 'simulation/jetstream')

const apiTests = (...names: string[]) => names.map(name => `test/api/${name}.test.ts`).join(' ')
/** These API tests cross partitions or nodes. The others check requests before they are routed. */
const ROUTED = apiTests(
  ...`accounts backup-transactions backups batch bulk-put capacity conditions deliveries export-import global-indexes
  history index-building index-lag insights items local-indexes partiql partiql-transaction query recovery revert scan
  streams streams-life table-life transactions transactions-life triggers vector-indexes vector-search`.split(/\s+/),
)
/** These API tests use state that the processes behind one port share. */
const SHARED = apiTests(
  ...`access audit backups history insights metrics operations-view scaling table-life throttling transactions
  triggers vector-search wire`.split(/\s+/),
)
const PROCESSES = `TAVOLA_PROCESSES=3 ${grouped(`${SHARED} test/program/traces.test.ts test/campaigns/crash.test.ts`)}`

/** CI runs these suites after `npm test`. */
export const MAIN_SUITES: Choices = {
  program: [grouped(folders('program', 'scripts')), 'The tavola command and the scripts, as real processes.'],
  cluster: [fetching('cluster s3 disks', plan('cluster')), 'Several nodes, real etcd, NATS and S3, and released data.'],
  clients: [
    fetching('clients', plan('clients')),
    "Other people's clients, the commands for moving data, and the package.",
  ],
  console: [fetching('browser', ava(folders('console'))), 'The web console in Chromium.'],
  kubernetes: [onKubernetes(folders('chart', 'operator', 'image')), 'The operator and the chart.'],
  // These tests wait for much of their time. More than two at once would add faults that no test has asked for.
  'short-faults': [
    fetching('cluster s3 sandbox', ava(`--timeout=20m --concurrency=2 ${folders('faults')}`)),
    'Kills, a fault of each kind, the loss of etcd and of NATS, a killed release, and a rolling upgrade.',
  ],
  // Simulated time does not depend on the machine, so this suite yields the cores to those that run beside it.
  simulation: [`nice ${ava(`--timeout=45m --concurrency=1 ${SIMULATION}`)}`, 'Regressions, seeds and planted bugs.'],
}

const PARTS: Choices = {
  local: [
    grouped(`--concurrency=${2 * availableParallelism() + 1} ${LOCAL}`),
    'Part of npm test: all but types and lint.',
  ],
  nodes: [
    fetching('cluster s3', ava(`--timeout=11m --concurrency=4 ${NODES}`)),
    'Part of cluster: failover, adapters, regions and released data.',
  ],
  disks: [
    fetching('disks', `unshare --map-root-user --mount ${ava(`--timeout=10m ${folders('disks')}`)}`),
    'Part of cluster: full and failing disks, in a private mount namespace.',
  ],
  setups: [plan('setups'), 'Part of cluster: roles, and then processes.'],
  roles: [
    `TAVOLA_TEST_ROLES=1 TAVOLA_TEST_KEY=1 TAVOLA_TEST_PARTITIONS=4 ${grouped(ROUTED)}`,
    'Part of cluster: API tests with separate servers and nodes, hidden keys, and four partitions.',
  ],
  processes: [PROCESSES, 'Part of cluster: API tests and the crash campaign with three processes.'],
  tools: [fetching('clients', ava(folders('clients', 'transfer'))), 'Part of clients: all but the package.'],
  package: [
    fetching('clients', ava(`--timeout=10m ${folders('package')}`)),
    'Part of clients: the installed npm package.',
  ],
  operator: [onKubernetes(folders('operator')), 'Part of kubernetes: only the operator.'],
  chart: [onKubernetes(folders('chart', 'long/chart')), "The chart's part of kubernetes, and long-chart."],
}

/** These suites run before a release, and not in CI. */
export const LONG_SUITES: Choices = {
  partitions: [
    `TAVOLA_TEST_PARTITIONS=4 ${grouped(`${ROUTED} ${apiTests('metrics', 'operations-view', 'restart', 'time-to-live')}`)}`,
    'API tests with four partitions on one node.',
  ],
  'oldest-kubernetes': [
    fetching('kubernetes oldest-kubernetes', 'node scripts/kubernetes/oldest.ts'),
    'The resources and the chart on the oldest supported Kubernetes.',
  ],
  'long-chart': [onKubernetes(folders('long/chart')), 'The chart with an old upgrade, accidents and other setups.'],
  'nats-sets': [
    fetching('kubernetes', `unshare --map-root-user --mount ${ava('--timeout=10m test/long/nats-sets.test.ts')}`),
    "Sets of the chart's NATS are added, emptied and removed in awkward orders.",
  ],
  platforms: [onKubernetes('test/long/platforms.test.ts'), 'The chart with IPv6, on OpenShift and with GitOps.'],
  'operator-crashes': [onKubernetes(folders('long/operator')), 'The operator is killed at every step of a Table.'],
  'simulated-kubelet': [
    onKubernetes('test/long/simulated-kubelet.test.ts'),
    "The tests' own Kubernetes, without Tavola.",
  ],
  'growing-processes': [
    'TAVOLA_PROCESSES=3 npm run campaign -- growth --partitions 8 --quiet 5',
    'A table grows and shrinks under load, with three processes.',
  ],
  // The SDKs' default credentials ask a cloud's metadata address, so the tests get a network with only loopback.
  stores: [
    fetching(
      'cluster stores',
      `sh scripts/packages && unshare --map-root-user --net sh -c "ip link set lo up && ${ava(`--concurrency=2 ${folders('long/stores')}`)}"`,
    ),
    'Azure Blob Storage and Google Cloud Storage, on emulators.',
  ],
  'stored-data': [
    fetching('cluster s3', ava('--timeout=15m test/long/stopped-clusters.test.ts')),
    'A cluster of each release is killed during writes and jobs, and this version opens everything.',
  ],
  conversions: [ava('test/long/released-conversion.test.ts'), 'The data folders of 0.1 to 0.4 are converted.'],
  campaigns: [ava(folders('long/campaigns')), 'The marker search and the soak notice what they must.'],
  rehearsal: [fetching('cluster', ava('test/long/rehearsal.test.ts')), 'Recoveries of npm run cluster.'],
  'chart-disasters': [onKubernetes('test/long/disasters.test.ts'), 'Two teams lose etcd, NATS and the whole cluster.'],
  regions: [onKubernetes('test/long/regions.test.ts'), 'A Table with a replica in a second cluster.'],
  kubelet: [onKubelets('', 'test/long/kubelet/one-node.test.ts'), 'The image and the chart on one real kubelet.'],
  image: [onKubelets('', 'test/long/kubelet/image.test.ts'), 'Every role starts from the image, also as another user.'],
  'three-zones': [
    onKubelets('kube-router', 'test/long/kubelet/three-zones.test.ts'),
    'The defaults on three real kubelets, with NetworkPolicies, a drain and recoveries.',
  ],
  'first-day': [
    onKubelets('', 'test/long/kubelet/first-day.test.ts'),
    'Real kubelets with no default storage class, a late zone and added API servers.',
  ],
  'nats-restart': [
    onKubelets('', 'test/long/kubelet/nats-restart.test.ts'),
    'A real kubelet restarts a NATS server whose JetStream has stopped.',
  ],
  application: [
    onKubelets('s3', 'test/long/kubelet/application.test.ts'),
    'The example application on a real kubelet, and a backup store with a private CA and new keys.',
  ],
  limits: [onKubelets('s3', 'test/long/kubelet/limits.test.ts'), 'Pods at their limits of CPU and memory.'],
  examples: [
    fetching('clients', 'sh scripts/packages && node test/package/examples.ts'),
    'The examples for Vitest, Jest and pytest.',
  ],
  'many-tables': [onKubernetes('test/long/many-tables.test.ts'), 'One pool with 1,000 Tables.'],
  ramp: [fetching('kubernetes', 'sh scripts/packages && node test/long/ramp.ts'), 'Scaling under a load ramp.'],
}

export const SUITES: Choices = { ...MAIN_SUITES, ...PARTS, ...LONG_SUITES }
