/** The order of the tests. Each name is another plan, a choice of `npm run suite`, or a script in package.json. */

/** The stages run one after another. The names of one stage run at the same time. */
export type Plan = string[][]

export const PLANS: Record<string, Plan> = {
  test: [['check', 'local']],
  cluster: [['nodes'], ['disks', 'setups']],
  setups: [['roles'], ['processes']],
  clients: [['tools', 'package']],
  // Suites that depend on leases run alone, because busy cores would add faults that no test has asked for.
  'real-time': [['cluster'], ['clients'], ['program'], ['console'], ['short-faults'], ['kubernetes']],
  // CI runs this plan after `npm test`. The simulation uses the time in which the other suites wait.
  ci: [['real-time', 'simulation']],
}
