/** The order of the tests. Each name is another plan, a choice of `npm run suite`, or a script in package.json. */

/** The stages run one after another. The names of one stage run at the same time. */
export type Plan = string[][]

export const PLANS: Record<string, Plan> = {
  test: [['check'], ['local']],
  cluster: [['nodes'], ['disks', 'setups']],
  setups: [['roles'], ['processes']],
  // Packing writes into the checkout, so nothing else that starts from there runs beside it.
  clients: [['tools'], ['package']],
  // CI runs this plan after `npm test`. The simulation uses the time in which the tests on Kubernetes wait.
  ci: [['cluster'], ['clients'], ['console'], ['campaigns'], ['faults'], ['kubelet'], ['kubernetes', 'simulation']],
}
