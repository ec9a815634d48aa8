/** Several installations in one Kubernetes: each operator has its own namespaces. */
import test from 'ava'
import type { Api } from '../../../operator/dataplane/api.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { startOperator } from '../../../operator/operator.ts'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { STORAGE } from './tables.ts'
import { connectionTo, type Transport } from './transport.ts'

test('an operator requests objects only from its own namespaces', async t => {
  const watched: string[] = []
  const asked = new Set<string>()
  const transport: Transport = {
    async send({ method, path, body }) {
      asked.add(path)
      if (method !== 'GET') return body
      if (/\/(leases|configmaps)\//.test(path)) throw new KubeError(404, 'NotFound', 'there is none')
      return { items: [], metadata: { resourceVersion: '1' } }
    },
    async *lines(path, _, signal) {
      watched.push(path)
      await new Promise(resolve => signal.addEventListener('abort', resolve, { once: true }))
      yield* []
    },
  }
  const api = { cluster: async () => ({ nodes: [], tables: [], partitions: [], problems: [] }) } as unknown as Api
  const operator = await startOperator(
    {
      ...{ api: 'http://127.0.0.1', region: 'us-east-1', host: '127.0.0.1', port: 0, logger: silent, storage: STORAGE },
      ...{ namespace: 'staging', watchNamespaces: ['shop', 'staging'], poolNodes: 3, poolSize: '1Gi' },
    },
    {
      metadata: new LocalMetadata(':memory:', systemRandom),
      connection: connectionTo(transport),
      api,
      lost: () => t.fail(),
    },
  )
  const pool = '/apis/apps/v1/namespaces/staging/statefulsets/default-pool'
  await until(() => asked.has(pool))
  await operator.close()
  const tables = watched.filter(path => path.endsWith('/tables')).sort()
  t.deepEqual(tables, [
    '/apis/tavola.dev/v1beta1/namespaces/shop/tables',
    '/apis/tavola.dev/v1beta1/namespaces/staging/tables',
  ])
  const others = [...watched, ...asked].filter(path => !/\/namespaces\/(shop|staging)\//.test(path))
  t.deepEqual(others, [])
})
