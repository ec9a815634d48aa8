/** Tests constraints that OpenShift imposes. The cluster is plain Kubernetes, without its SCCs and SELinux. */
import test from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { ALLOW_ALL, type Installation, NAMESPACE } from '../../chart/installation.ts'
import { runInPod } from '../../chart/script-pod.ts'

/** OpenShift assigns IDs of this size, which no image lists in /etc/passwd. */
export const ASSIGNED_USER = 1_000_680_000

export function testOpenShiftConstraints(tavola: () => Installation): void {
  test.serial('with omitUserIds, no pod asks for an ID, and pods run as the assigned user', async t => {
    t.notRegex(JSON.stringify(await tavola().kubernetes.pods(NAMESPACE)), /"(runAsUser|runAsGroup|fsGroup)"/)
    const script = 'console.log(process.getuid(), process.getgid())'
    t.is(await runInPod(tavola(), 'team/identity', script), `${ASSIGNED_USER} 0`)
  })

  test.serial('the operator may become the owner of a restored Secret', async t => {
    const { client, kubectl } = tavola().kubernetes
    const metadata = { name: 'restored', annotations: { 'tavola.dev/made-for': 'AccessKey/restored' } }
    await client.create('/api/v1/namespaces/team/secrets', { metadata })
    await tavola().apply('AccessKey', 'team/restored', { policy: ALLOW_ALL })
    const read = async () => (await tavola().status('AccessKey', 'team/restored')).conditions
    const ready = (await waitFor('the key has a status', read)).find(({ type }) => type === 'Ready')!
    t.is(ready.status, 'True', ready.message)
    const owner = await kubectl(['get', 'secret/restored', '-n', 'team', '-o=jsonpath={..ownerReferences[0].kind}'])
    t.is(owner.stdout, 'AccessKey')
  })
}
