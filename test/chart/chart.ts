/** The chart as helm renders it. */
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import pLimit from 'p-limit'
import { parse } from 'yaml'
import { helmBinaryHere } from '../../scripts/kubernetes/binaries.ts'

export const CHART = fileURLToPath(new URL('../../helm/tavola', import.meta.url))

/** The values of a new installation that is rendered without cluster access. */
export const OWN_SECRETS = [
  'profile=secure,tls.existingSecret=internal,https.existingSecret=public',
  'auth.existingSecret=keys,auth.metricsSecret=token,encryption.existingSecret=master',
]

/** A render without cluster access must name its profile. */
export const OPEN = 'profile=compatible'

const rendered = new Map<string, Promise<Manifest[]>>()
/** Most documents, above all the large definitions, are the same in every render. */
const parsed = new Map<string, Manifest | null>()
/** The tests of a file start together. Dozens of Helm processes would starve a cluster that runs beside them. */
const inTurn = pLimit(2)

export type Manifest = {
  apiVersion: string
  kind: string
  metadata: { name: string; namespace?: string; labels?: Record<string, string>; annotations?: Record<string, string> }
  // biome-ignore lint/suspicious/noExplicitAny: of any kind; tests look where they know what is there.
  spec?: any
  data?: Record<string, string>
  rules?: { resources: string[]; verbs: string[] }[]
  roleRef?: { kind: string }
}

/** Runs helm with a `--set` flag for each element of `set`. Errors: helm fails. */
export async function helm(command: string[], set: string[] = []): Promise<string> {
  const args = [...command, ...set.flatMap(value => ['--set', value])]
  const { stdout } = await inTurn(() => promisify(execFile)(helmBinaryHere(), args, { maxBuffer: 64 * 1024 * 1024 }))
  return stdout
}

/** All objects, hooks included, of a release `shop` in the namespace `data`. It is open unless `set` says otherwise. */
export async function render(...set: string[]): Promise<Manifest[]> {
  const command = ['template', 'shop', CHART, '--namespace', 'data', '--kube-version', '1.36.0']
  const key = set.join(' ')
  if (!rendered.has(key)) rendered.set(key, helm(command, [OPEN, ...set]).then(manifestsOf))
  return rendered.get(key)!
}

export function manifestsOf(text: string): Manifest[] {
  return text.split(/^---$/m).flatMap(document => {
    if (!parsed.has(document)) parsed.set(document, parse(document))
    return structuredClone(parsed.get(document)) ?? []
  })
}

/** Returns the only object of a kind whose name is `end` or ends with `-end`. */
export function only(manifests: Manifest[], kind: string, end = ''): Manifest {
  const found = manifests.filter(each => each.kind === kind && `-${each.metadata.name}`.endsWith(end && `-${end}`))
  if (found.length !== 1) throw new Error(`${found.length} of ${kind} ${end}`)
  return found[0]!
}

export function podSpec({ kind, spec }: Manifest) {
  return kind === 'Pod' ? spec : spec.template.spec
}

/** Returns the variables of a workload's first container. */
export function variables(manifest: Manifest): Record<string, string> {
  const env: { name: string; value: string }[] = podSpec(manifest).containers[0].env
  return Object.fromEntries(env.map(({ name, value }) => [name, value]))
}
