/** The order of the tests. Each name is another plan, a choice of `npm run suite`, or a script in package.json. */

/** The stages run one after another. The names of one stage run at the same time. */
export type Plan = string[][]

const inTurn = (...names: string[]): Plan => names.map(name => [name])

export const PLANS: Record<string, Plan> = {
  test: [['check', 'local']],
  cluster: [['failover'], ['nodes'], ['disks', 'setups']],
  setups: inTurn('roles', 'processes'),
  // The killed release needs both cores. Beside another cluster, each of them takes five times as long.
  'short-faults': inTurn('faults-under-load', 'killed-release'),
  // Suites that depend on leases run alone, because busy cores would add faults that no test has asked for.
  'real-time': inTurn('cluster', 'short-faults', 'kubernetes', 'tour', 'conditional'),
  conditional: [
    ['jobs'],
    ['changes'],
    ['encrypted-tables'],
    ['several-regions'],
    ['program'],
    ['tooling'],
    ['clients', 'transfer'],
    ['console'],
    ['operator'],
    ['chart'],
  ],
  simulations: inTurn('simulation', 'full-simulation'),
  // CI runs this plan after `npm test`. The simulations use the time in which the other suites wait.
  ci: [['real-time', 'simulations']],

  'long-cluster': inTurn('long-nodes', 'every-io-error', 'rehearsal', 'growing-processes'),
  'long-setups': inTurn('other-roles', 'other-processes', 'partitions'),
  'old-releases': inTurn('stored-data', 'conversions'),
  'long-operator': inTurn('operator-crashes', 'many-tables', 'ramp', 'regions'),
  'long-kubernetes': inTurn('oldest-kubernetes', 'simulated-kubelet', 'platforms', 'nats-sets', 'chart-disasters'),
  kubelets: inTurn('kubelet', 'image', 'three-zones', 'application'),
  'long-kubelets': inTurn('first-day', 'nats-restart'),
}
