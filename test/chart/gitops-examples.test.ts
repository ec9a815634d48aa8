/** Renders the manual's examples for Argo CD and Flux with the chart, without cluster access. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { CHECKOUT } from '../helpers/manual.ts'
import { tempFolder } from '../helpers/temp.ts'
import { helm, type Manifest, manifestsOf, only, variables } from './chart.ts'
import { operatorPool } from './components.ts'

type Release = { name: string; namespace: string; chart: string; values: object }

const read = (path: string) => readFile(join(CHECKOUT, path), 'utf8')

const EXAMPLES: Record<string, (manifests: Manifest[]) => Release> = {
  'argocd.yaml': manifests => {
    const { source, destination } = only(manifests, 'Application').spec
    const { releaseName, valuesObject } = source.helm
    return { name: releaseName, namespace: destination.namespace, chart: source.path, values: valuesObject }
  },
  'flux.yaml': manifests => {
    const { metadata, spec } = only(manifests, 'HelmRelease')
    return { name: spec.releaseName, namespace: metadata.namespace!, chart: spec.chart.spec.chart, values: spec.values }
  },
}

function authOf(manifests: Manifest[]): string | undefined {
  return variables(only(manifests, 'Deployment', 'server')).TAVOLA_AUTH
}

for (const [file, releaseOf] of Object.entries(EXAMPLES))
  test(`${file} turns on every protection, and needs only the Secrets that the manual creates`, async t => {
    const { name, namespace, chart, values } = releaseOf(manifestsOf(await read(`docs/examples/gitops/${file}`)))
    const valuesFile = join(await tempFolder(t), 'values.json')
    await writeFile(valuesFile, JSON.stringify(values))
    const flags = [`--namespace=${namespace}`, '--kube-version=1.36.0', `--values=${valuesFile}`]
    const text = await helm(['template', name, join(CHECKOUT, chart), ...flags])
    const all = manifestsOf(text)

    t.is(authOf(all), 'required')
    t.like(only(all, 'ConfigMap', 'settings'), {
      data: { https: 'required', tls: 'required', encryption: 'true', capacity: 'true', isolate: 'true' },
    })
    t.is(variables(operatorPool(all)).TAVOLA_CHANGES_ENCRYPT, 'yes')
    t.false(all.some(({ kind }) => kind === 'Secret'))

    const issued = all.flatMap(({ kind, spec }) => (kind === 'Certificate' ? spec.secretName : []))
    const named = new Set([...text.matchAll(/secretName: "?([\w-]+)/g)].map(([, secret]) => secret!))
    const created = [...(await read('docs/operate/security.md')).matchAll(/^create (\S+)/gm)].map(([, each]) => each!)
    t.deepEqual([...named].filter(secret => !issued.includes(secret)).sort(), created.sort())
  })
