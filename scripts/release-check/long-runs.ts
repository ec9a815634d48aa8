/** The campaigns and the fresh simulation seeds of the release check. Together they may take 150 minutes on two cores. */

/** The arguments of `npm run`, and an estimate of the minutes on two idle cores, which the first pass replaces. */
export type LongRun = [command: string, minutes: number]

const campaign = (words: string): string => `campaign -- ${words}`
const listOf = (names: string): string => names.split(/\s+/).join()
const rollbacks = (names: string): string => campaign(`disasters --rollbacks --only ${listOf(names)}`)
const faults = (names: string): string => campaign(`faults --faults ${listOf(names)}`)
/** Each run of the simulation draws new seeds. */
const simulate = (words: string): string => `simulate -- ${words} --jobs 2`

/** The soak judges drift over 25 minutes on an idle machine, so it runs only by hand. */
export const CAMPAIGNS_BY_HAND: string[] = ['soak']

export const LONG_RUNS: Record<string, LongRun> = {
  // These rounds reach every kill point once.
  'crash-alone': [campaign('crash --rounds 23'), 4],
  'crash-cluster': [campaign('crash --cluster --rounds 12'), 3],
  backups: [campaign('backups --s3'), 10],
  'table-copy': [campaign('table-copy --kills 4'), 3],
  markers: [campaign('markers --kills 3'), 2],
  partiql: [campaign('partiql --statements 10000'), 1],
  fuzz: [campaign('fuzz --requests 50000'), 2],
  'faults-nodes': [campaign('faults --kinds nodes,network,resharding'), 11],
  'faults-stores': [campaign('faults --kinds quorums,machines,damage'), 13],
  // A gray fault loses no data, and needs a new cluster. These have the diagnoses that CI does not reach.
  'faults-gray': [faults('link-down node-starved disk-slow nats-disk-slow leader-without-nats'), 6],
  'faults-etcd-log': [`${faults('etcd-kill etcd-empty etcd-majority etcd-truncated power-cut')} --log etcd`, 3],
  'faults-planted': [campaign('faults --plant no-fence,early-answer,no-lease'), 6],
  space: [campaign('space'), 9],
  sites: [campaign('sites --faults home-dies,home-mute,sites-apart'), 3],
  'disasters-losses': [campaign('disasters'), 5],
  'disasters-nats-rollbacks': [
    rollbacks(`nats-empty-and-back nats-recovered-and-back nats-recent-and-back nats-old-and-back
      nats-older-and-crash nats-older-and-away nats-and-volumes`),
    8,
  ],
  'disasters-other-rollbacks': [
    rollbacks('etcd-older-at-start etcd-empty-and-back etcd-older-and-back etcd-recovered-and-back volumes divergence'),
    8,
  ],
  logs: [campaign('logs --faults 6'), 3],
  'slow-disk': [campaign('slow-disk'), 2],
  upgrade: [campaign('upgrade'), 5],
  trouble: [campaign('trouble --only dead-node,storage-volume,nats-volume'), 11],
  leaks: [campaign('leaks --only requests'), 8],
  kcl: [campaign('kcl --scenario lagging'), 4],
  growth: [campaign('growth --partitions 16 --quiet 5'), 2],
  'scale-out': [campaign('scale-out'), 2],
  seeds: [simulate('--seeds 500'), 5],
  'revert-seeds': [simulate('--reverts --seeds 100'), 2],
  'region-seeds': [simulate('--regions --seeds 100'), 3],
  'upgrade-seeds': [simulate('--upgrades --seeds 300'), 4],
}
