/** Everything that must pass before a release. Each part has a name and the arguments of `npm run`. */
import { CAMPAIGNS } from '../choices/campaigns.ts'
import { LONG_SUITES, MAIN_SUITES } from '../choices/suites.ts'

export type Parts = Record<string, string>

/** A part that takes longer fails. Divide it instead of raising this limit. */
export const PART_MINUTES = 30

const FAULTS_OF_STORES = '--kinds quorums,machines,damage'

const rollbacks = (names: string) => `--rollbacks --only ${names.split(/\s+/).join()}`

/** A campaign runs once for each of its entries here, and otherwise once with its defaults. */
const VARIANTS: Record<string, Record<string, string>> = {
  triggers: { alone: '', cluster: '--cluster' },
  backups: { folder: '', s3: '--s3' },
  bulk: { alone: '', cluster: '--cluster' },
  faults: {
    nodes: '--kinds nodes,network',
    resharding: '--kinds resharding',
    stores: FAULTS_OF_STORES,
    gray: '--kinds gray',
    'etcd-log': `--log etcd ${FAULTS_OF_STORES}`,
    'no-fence': '--plant no-fence',
    'early-answer': '--plant early-answer',
    'no-lease': '--plant no-lease',
  },
  disasters: {
    losses: '',
    'nats-rollbacks': rollbacks(`nats-empty-and-back nats-recovered-and-back nats-recent-and-back nats-old-and-back
      nats-older-and-crash nats-older-and-away nats-and-volumes`),
    'other-rollbacks': rollbacks(`etcd-older-at-start etcd-empty-and-back etcd-older-and-back etcd-recovered-and-back
      volumes divergence`),
  },
  leaks: {
    requests: '--only requests',
    // Without earlier phases, native memory warms up for eleven rounds, and only the first third is left unjudged.
    tables: '--only moves,tables --rounds 33',
    // Without earlier phases, the heap needs more rounds to warm up.
    backups: '--only backups,keys,certificates --rounds 18',
  },
}

function suites(choices: object): Parts {
  return Object.fromEntries(Object.keys(choices).map(name => [name, `suite -- ${name}`]))
}

function campaign(name: string): [string, string][] {
  const [command, variants] = [`campaign -- ${name}`, VARIANTS[name]]
  if (!variants) return [[name, command]]
  return Object.entries(variants).map(([variant, options]) => [`${name}-${variant}`, `${command} ${options}`.trim()])
}

/** Each run of the simulation draws new seeds. */
function simulations(name: string, count: number, options: string): Parts {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`${name}-${i + 1}`, `simulate -- ${options}`]))
}

/** `.ci/run` and the workflow `test.yaml` run these parts. */
export const CI_PARTS: Parts = { test: 'test', ...suites(MAIN_SUITES) }

/** The workflow `campaigns.yaml` runs these parts. */
export const LONG_PARTS: Parts = {
  ...suites(LONG_SUITES),
  ...Object.fromEntries(Object.keys(CAMPAIGNS).flatMap(campaign)),
  ...simulations('seeds', 5, '--seeds 2000 --jobs 2'),
  ...simulations('revert-seeds', 1, '--reverts --seeds 1000 --jobs 2'),
  ...simulations('region-seeds', 2, '--regions --seeds 1000 --jobs 2'),
}

export const PARTS: Parts = { ...CI_PARTS, ...LONG_PARTS }
