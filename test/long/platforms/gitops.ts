/** Tests what GitOps tools rely on. `helm --wait` computes health with kstatus, the library that Flux uses. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { ALLOW_ALL, type Installation, KEYS, NAMESPACE, RELEASE } from '../../chart/installation.ts'

export function testGitOps(tavola: () => Installation): void {
  /** Installs a chart with one resource of each given kind, and waits until Helm considers them healthy. */
  async function install(name: string, specs: Record<string, object>, timeout: string): Promise<void> {
    const { folder, helm } = tavola().kubernetes
    const chart = join(folder, name)
    await mkdir(join(chart, 'templates'), { recursive: true })
    await writeFile(join(chart, 'Chart.yaml'), JSON.stringify({ apiVersion: 'v2', name, version: '1.0.0' }))
    for (const [kind, spec] of Object.entries(specs)) {
      const resource = { apiVersion: 'tavola.dev/v1beta1', kind, metadata: { name }, spec }
      await writeFile(join(chart, `templates/${kind}.yaml`), JSON.stringify(resource))
    }
    await helm(['install', name, chart, '--namespace=team', '--wait', `--timeout=${timeout}`])
  }

  test.serial('helm --wait returns when resources are ready, and fails if one is stalled', async t => {
    await install('carts', { Table: KEYS, AccessKey: { policy: ALLOW_ALL } }, '3m')
    t.like(await tavola().status('Table', 'team/carts'), { tableStatus: 'ACTIVE' })
    await t.throwsAsync(install('taken', { Table: { ...KEYS, tableName: 'carts' } }, '45s'), { message: /Failed/ })
  })

  test.serial('the live objects do not drift from the applied manifests', async t => {
    const { helm, kubectl } = tavola().kubernetes
    for (const [release, namespace] of Object.entries({ [RELEASE]: NAMESPACE, carts: 'team' })) {
      const { stdout } = await helm(['get', 'manifest', release, '-n', namespace])
      const diff = await kubectl(['diff', '--server-side', '--force-conflicts', '-n', namespace, '-f', '-'], stdout)
      t.is(diff.stdout, '')
    }
  })
}
