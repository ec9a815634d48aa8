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
const onCluster = (files: string) => fetching('cluster s3', ava(`--timeout=11m --concurrency=4 ${files}`))
/** Three clusters at a time are too many for two cores: etcd stalls, and leases expire. */
const onKubernetes = (args: string) => fetching('kubernetes', ava(`--timeout=15m --concurrency=2 ${args}`))
const onKubelets = (needs: string, files: string) =>
  fetching(`kubectl kubelet ${needs}`.trim(), ava(`--timeout=30m --concurrency=1 --fail-fast ${files}`))

/** The groups start in this order. The longest come first, so that no core is idle at the end. */
const LOCAL = `'test/simulation/*.test.ts' ${folders('simulation/regions', 'api', 'contract', 'unit', 'linearizability')}`
/** These tests run their nodes in their own process, so they gain most from sharing it. */
const IN_PROCESS = folders('cluster/failover', 'growth')
const NODES = `'test/cluster/*.test.ts' ${folders('cluster/contract', 'compatibility')}`
const SIMULATION = folders('simulation/extended', 'simulation/jetstream', 'simulation/upgrades')

const apiTests = (names: string): string => names.replace(/\s*(\S+)/g, ' test/api/$1.test.ts').trim()
const simulationTests = (names: string): string => names.replace(/\S+/g, 'test/simulation/extended/$&.test.ts')
/** Simulated time does not depend on the machine, so a simulation yields the cores to the suites that run beside it. */
const simulated = (files: string): string => `nice ${ava(`--timeout=45m --concurrency=1 ${files}`)}`
/** For API tests that cross partitions or nodes. The others check requests before they are routed. */
const withRoles = (names: string): string =>
  `TAVOLA_TEST_ROLES=1 TAVOLA_TEST_KEY=1 TAVOLA_TEST_PARTITIONS=4 ${grouped(apiTests(names))}`
/** For tests of the state that the processes behind one port share. */
const withProcesses = (files: string): string => `TAVOLA_PROCESSES=3 ${grouped(files)}`

/** CI runs one of these suites only if its files have changed. `own-files.ts` lists them. */
const CONDITIONAL_SUITES: Choices = {
  'full-simulation': [
    `TAVOLA_TEST_EVERY_CASE=1 ${simulated(`${folders('simulation/planted')} ${simulationTests('gray-faults wrong-clocks')}`)}`,
    'Every planted bug, and every case of sick nodes and wrong clocks.',
  ],
  jobs: [onCluster(folders('jobs')), 'Large and parallel backups, restores, imports and exports, and their stores.'],
  changes: [onCluster(folders('changes')), 'Changes on NATS, and the NATS port.'],
  'encrypted-tables': [onCluster(folders('encryption')), 'Keys, their providers, and the encrypted data of 0.7.'],
  'several-regions': [fetching('cluster', grouped(folders('regions'))), 'Tables in several regions.'],
  program: [grouped(folders('program')), 'The tavola command as a real process.'],
  tooling: [grouped(folders('scripts', 'bench')), 'The test runner, the release check and the benchmarks.'],
  clients: [
    fetching('clients', ava(`--timeout=10m ${folders('clients', 'package')}`)),
    "Other people's clients, and the installed npm package.",
  ],
  transfer: [fetching('clients', ava(folders('transfer'))), 'The commands that move data.'],
  console: [fetching('browser', ava(folders('console'))), 'The parts of the web console, also with much data.'],
  operator: [onKubernetes(folders('operator')), 'The operator on a real control plane.'],
  chart: [
    onKubernetes(folders('chart/installed')),
    "The chart's upgrade from the last release, faults, and two teams.",
  ],
}

/** CI runs these suites after `npm test`. */
export const MAIN_SUITES: Choices = {
  simulation: [simulated(SIMULATION), 'The regressions, and the seeds and cases that the commit chooses.'],
  cluster: [fetching('cluster s3 disks', plan('cluster')), 'Several nodes, real etcd, NATS and S3, and released data.'],
  'short-faults': [
    fetching('cluster s3 sandbox', plan('short-faults')),
    'Kills, a fault that the commit chooses, the loss of etcd and of NATS, a killed release, and a rolling upgrade.',
  ],
  kubernetes: [
    onKubernetes(`'test/chart/*.test.ts' ${folders('image')}`),
    'The chart is rendered, and installed once with a Table.',
  ],
  tour: [fetching('clients browser', ava(folders('tour'))), "The manual's examples, and one pass through the console."],
  ...CONDITIONAL_SUITES,
}

const PARTS: Choices = {
  // A file of a group counts as one test for the time limit, and a busy machine makes it several times slower.
  local: [
    `TAVOLA_TEST_TURN_CLOCK=1 ${grouped(`--timeout=20m --concurrency=${2 * availableParallelism() + 1} ${LOCAL}`)}`,
    'Part of npm test: all but types and lint.',
  ],
  failover: [
    fetching('cluster', grouped(`--timeout=11m --concurrency=4 ${IN_PROCESS}`)),
    'Part of cluster: failover and splits.',
  ],
  nodes: [onCluster(NODES), 'Part of cluster: real processes, adapters and released data.'],
  disks: [
    fetching('disks', `unshare --map-root-user --mount ${ava(`--timeout=10m ${folders('disks')}`)}`),
    'Part of cluster: full and failing disks, in a private mount namespace.',
  ],
  // These tests wait for much of their time. More than two at once would add faults that no test has asked for.
  'faults-under-load': [
    fetching('cluster s3 sandbox', ava(`--timeout=20m --concurrency=2 'test/faults/*.test.ts'`)),
    'Part of short-faults: kills, faults, lost stores and the rolling upgrade.',
  ],
  'killed-release': [
    onCluster(folders('faults/killed-release')),
    'Part of short-faults: a killed cluster of the last release opens whole.',
  ],
  setups: [plan('setups'), 'Part of cluster: roles, and then processes.'],
  roles: [
    withRoles('backup-transactions batch global-indexes scan streams transactions'),
    'Part of cluster: API tests with separate servers and nodes, hidden keys, and four partitions.',
  ],
  processes: [
    withProcesses(`${apiTests('metrics table-life throttling wire')} test/campaigns/crash.test.ts`),
    'Part of cluster: API tests and the crash campaign with three processes.',
  ],
}

/** The release check runs these suites as parts of the long ones. */
const LONG_PARTS: Choices = {
  'long-nodes': [
    fetching('cluster s3', ava(`--timeout=11m --concurrency=3 ${folders('long/cluster')}`)),
    'The slow tests of clusters and of their adapters.',
  ],
  'every-io-error': [
    fetching('disks', `TAVOLA_TEST_EVERY_CASE=1 ${ava('--timeout=10m test/disks/io-errors.test.ts')}`),
    'Every workload meets every kind of failed write and sync.',
  ],
  rehearsal: [fetching('cluster', ava('test/long/rehearsal.test.ts')), 'Recoveries of npm run cluster.'],
  'growing-processes': [
    'TAVOLA_PROCESSES=3 npm run campaign -- growth --partitions 8 --quiet 5',
    'A table grows and shrinks under load, with three processes.',
  ],
  'other-roles': [
    withRoles(`accounts backups bulk-put capacity conditions deliveries export-import history index-building insights
      items local-indexes partiql partiql-transaction query recovery revert streams-life table-life transactions-life
      triggers vector-indexes vector-search`),
    'The API tests with separate servers and nodes that CI does not repeat.',
  ],
  'other-processes': [
    withProcesses(
      `${apiTests('access audit backups history insights operations-view scaling transactions triggers vector-search')} test/program/traces.test.ts`,
    ),
    'The API tests with three processes that CI does not repeat.',
  ],
  partitions: [
    `TAVOLA_TEST_PARTITIONS=4 ${grouped(apiTests('metrics operations-view restart time-to-live'))}`,
    'API tests that need a single node, with four partitions.',
  ],
  'stored-data': [
    fetching('cluster s3', ava('--timeout=15m test/long/stopped-clusters.test.ts')),
    'A cluster of each release is killed during writes and jobs, and this version opens everything.',
  ],
  conversions: [
    fetching(
      'cluster',
      `TAVOLA_TEST_EVERY_CASE=1 ${ava(`--timeout=11m ${folders('long/conversions')} test/compatibility/released-data.test.ts`)}`,
    ),
    'The data folders of earlier releases open, and the files, streams and regions of 0.1 to 0.4 are converted.',
  ],
  'operator-crashes': [onKubernetes(folders('long/operator')), 'The operator is killed at every step of a Table.'],
  'many-tables': [onKubernetes('test/long/many-tables.test.ts'), 'One pool with 1,000 Tables.'],
  ramp: [fetching('kubernetes', 'sh scripts/packages && node test/long/ramp.ts'), 'Scaling under a load ramp.'],
  regions: [onKubernetes('test/long/regions.test.ts'), 'A Table with a replica in a second cluster.'],
  'oldest-kubernetes': [
    fetching('kubernetes oldest-kubernetes', 'node scripts/kubernetes/oldest.ts'),
    'The resources and the chart on the oldest supported Kubernetes.',
  ],
  'simulated-kubelet': [
    onKubernetes('test/long/simulated-kubelet.test.ts'),
    "The tests' own Kubernetes, without Tavola.",
  ],
  platforms: [onKubernetes('test/long/platforms.test.ts'), 'The chart with IPv6, on OpenShift and with GitOps.'],
  'nats-sets': [
    fetching('kubernetes', `unshare --map-root-user --mount ${ava('--timeout=10m test/long/nats-sets.test.ts')}`),
    "Sets of the chart's NATS are added, emptied and removed in awkward orders.",
  ],
  'chart-disasters': [onKubernetes('test/long/disasters.test.ts'), 'Two teams lose etcd, NATS and the whole cluster.'],
  kubelet: [onKubelets('', 'test/long/kubelet/one-node.test.ts'), 'The image and the chart on one real kubelet.'],
  image: [onKubelets('', 'test/long/kubelet/image.test.ts'), 'Every role starts from the image, also as another user.'],
  'three-zones': [
    onKubelets('kube-router', 'test/long/kubelet/three-zones.test.ts'),
    'The defaults on three real kubelets, with NetworkPolicies, a drain and recoveries.',
  ],
  application: [
    onKubelets('s3', 'test/long/kubelet/application.test.ts'),
    'The example application on a real kubelet, and a backup store with a private CA and new keys.',
  ],
  'first-day': [
    onKubelets('', 'test/long/kubelet/first-day.test.ts'),
    'Real kubelets with no default storage class, a late zone and added API servers.',
  ],
  'nats-restart': [
    onKubelets('', 'test/long/kubelet/nats-restart.test.ts'),
    'A real kubelet restarts a NATS server whose JetStream has stopped.',
  ],
}

/** These suites run before a release, and not in CI. */
export const LONG_SUITES: Choices = {
  'long-cluster': [
    fetching('cluster s3 disks', plan('long-cluster')),
    'Slow tests of clusters and disks, recoveries and growth.',
  ],
  'long-setups': [plan('long-setups'), 'Further API tests with roles, processes and partitions.'],
  'old-releases': [fetching('cluster s3', plan('old-releases')), 'The data of every release opens whole.'],
  // The SDKs' default credentials ask a cloud's metadata address, so the tests get a network with only loopback.
  stores: [
    fetching(
      'cluster stores',
      `sh scripts/packages && unshare --map-root-user --net sh -c "ip link set lo up && ${ava(`--concurrency=2 ${folders('long/stores')}`)}"`,
    ),
    'Azure Blob Storage and Google Cloud Storage, on emulators.',
  ],
  examples: [
    fetching('clients', 'sh scripts/packages && node test/package/examples.ts'),
    'The examples for Vitest, Jest and pytest.',
  ],
  'log-seeds': [
    `TAVOLA_TEST_LOG_SEEDS=150 ${ava('--timeout=20m test/simulation/jetstream/jetstream.test.ts')}`,
    'The JetStream adapter with more seeds of the commit.',
  ],
  campaigns: [ava(folders('long/campaigns')), 'The marker search and the soak notice what they must.'],
  'long-chart': [onKubernetes(folders('long/chart')), 'The chart with an old upgrade, accidents and other setups.'],
  'long-operator': [
    fetching('kubernetes', plan('long-operator')),
    'The operator with kills, many Tables, a load ramp and two regions.',
  ],
  'long-kubernetes': [
    fetching('kubernetes oldest-kubernetes', plan('long-kubernetes')),
    'The chart on other platforms, with sets of NATS, and in disasters.',
  ],
  kubelets: [
    fetching('kubectl kubelet kube-router s3', plan('kubelets')),
    'The image, the README and the example application on real kubelets.',
  ],
  'long-kubelets': [fetching('kubectl kubelet', plan('long-kubelets')), 'Awkward clusters of real kubelets.'],
}

/** These suites judge the use of CPU and memory, which needs an idle machine for long. They run only by hand. */
const BY_HAND: Choices = {
  limits: [onKubelets('s3', 'test/long/kubelet/limits.test.ts'), 'Pods at their limits of CPU and memory.'],
}

export const SUITES_BY_HAND: string[] = Object.keys(BY_HAND)

export const SUITES: Choices = { ...MAIN_SUITES, ...PARTS, ...LONG_SUITES, ...LONG_PARTS, ...BY_HAND }
