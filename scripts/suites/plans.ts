/** The suites of `npm test` and of CI. Each is a choice of `npm run suite`, or a script in package.json. */

/** The stages run one after another. The suites of one stage run at the same time. */
export type Plan = string[][]

const TEST: Plan = [['check'], ['ava']]

const CI: Plan = [
  ...TEST,
  ['campaigns'],
  ['partitions'],
  ['roles'],
  ['processes'],
  // Packing writes into the checkout, which the pods of the later suites run from.
  ['package'],
  // Each of these suites runs one test file at a time.
  ['oldest-kubernetes', 'console'],
  // Three clusters at a time are too many for two cores: etcd stalls, and leases expire.
  ['operator+chart'],
]

export const PLANS: Record<string, Plan> = { test: TEST, ci: CI }
