/** Tests the definitions of the custom resources that the chart installs. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { parse } from 'yaml'
import { CHART, type Manifest, only, render } from './chart.ts'

const CRDS = join(CHART, '../../crds')

test('the definitions match crds/ and are kept on uninstall', async t => {
  const files = readdirSync(CRDS).filter(name => name.endsWith('.yaml'))
  const wanted = files.map(name => parse(readFileSync(join(CRDS, name), 'utf8')) as Manifest)
  t.true(wanted.length > 0)
  for (const { metadata, spec } of wanted) {
    const rendered = only(await render(), 'CustomResourceDefinition', metadata.name)
    t.deepEqual(rendered.spec, spec)
    t.is(rendered.metadata.annotations?.['helm.sh/resource-policy'], 'keep')
    const loose = only(await render('crds.keep=false'), 'CustomResourceDefinition', metadata.name)
    t.is(loose.metadata.annotations?.['helm.sh/resource-policy'], undefined)
  }
  t.false((await render('crds.install=false')).some(({ kind }) => kind === 'CustomResourceDefinition'))
})

test('every field of the custom resources has a description', t => {
  type Schema = { description?: string; items?: Schema; properties?: Record<string, Schema> }
  const check = (schema: Schema, path: string): void => {
    t.truthy(schema.description, path)
    for (const [name, field] of Object.entries((schema.items ?? schema).properties ?? {}))
      if (!['apiVersion', 'kind', 'metadata'].includes(name)) check(field, `${path}.${name}`)
  }
  for (const file of readdirSync(CRDS))
    check(parse(readFileSync(join(CRDS, file), 'utf8')).spec.versions[0].schema.openAPIV3Schema, file)
})
