/** Tests the rights that the chart gives the operator. */
import test from 'ava'
import { textOf } from '../helpers/manual.ts'
import { type Manifest, only, render, variables } from './chart.ts'
import { isOf } from './components.ts'

test('an operator with watchNamespaces has rights only there', async t => {
  const bindings = (all: Manifest[]) =>
    all
      .filter(each => each.roleRef?.kind === 'ClusterRole' && isOf(each, 'operator'))
      .map(({ kind, metadata }) => [kind, metadata.namespace])
  t.deepEqual(bindings(await render()), [['ClusterRoleBinding', undefined]])
  const all = await render('operator.watchNamespaces={shop,data}')
  t.deepEqual(only(all, 'ClusterRole', 'namespaces').rules, [
    { apiGroups: [''], resources: ['namespaces'], resourceNames: ['shop', 'data', 'kube-system'], verbs: ['get'] },
  ])
  t.deepEqual(bindings(all).sort(), [
    ['ClusterRoleBinding', undefined],
    ['RoleBinding', 'data'],
    ['RoleBinding', 'shop'],
  ])
  t.regex(only(all, 'ClusterRoleBinding').metadata.name, /-namespaces$/)
  t.is(variables(only(all, 'Deployment', 'operator')).TAVOLA_WATCH_NAMESPACES, 'shop,data')
})

test("SECURITY.md lists exactly the operator's rights", async t => {
  const rightsOf = (rules: Manifest['rules']) =>
    rules!.flatMap(({ resources, verbs }) =>
      resources.flatMap(name => verbs.map(verb => `${verb} ${name.replace(/.*\//, '*/')}`)),
    )
  const rows = [...textOf('SECURITY.md').matchAll(/^\| (`.*) \| ([a-z, ]+) \| .* \|$/gm)]
  const listed = rows.map(([, names, verbs]) => ({
    resources: names!.match(/(?<=`)[\w*/]+(?=`)/g)!,
    verbs: verbs!.split(', '),
  }))
  const { rules } = only(await render(), 'ClusterRole', 'operator')
  t.deepEqual(rightsOf(listed).sort(), [...new Set(rightsOf(rules))].sort())
})
