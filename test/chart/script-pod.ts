/** Runs a script in a pod, as an application would. */
import { join } from 'node:path'
import { waitFor } from '../../scripts/harness/wait.ts'
import { CHECKOUT } from '../image/dockerfile.ts'
import { type Image, tavolaImage } from '../kubernetes/kubelet/images.ts'
import { type Installation, NAMESPACE } from './installation.ts'

type Extras = { pod?: object; container?: object; labels?: Record<string, string> }

/** Returns an image with Node.js and the AWS SDK. */
export function applicationImage(): Image {
  const image = tavolaImage()
  image.files['/app/node_modules'] = join(CHECKOUT, 'test/node_modules')
  return { ...image, caches: {} }
}

/** Returns the settings with which a pod uses the Secret of an AccessRole. */
export function withRole(name: string): Extras {
  const sources = [{ serviceAccountToken: { audience: 'tavola', path: 'token' } }, { secret: { name } }]
  const volumeMounts = [{ name: 'tavola', mountPath: '/var/run/secrets/tavola' }]
  return {
    pod: { volumes: [{ name: 'tavola', projected: { sources } }] },
    container: { envFrom: [{ secretRef: { name } }], volumeMounts },
  }
}

/** Runs an ES module in the image `application`, and returns its output. Errors: it fails. */
export async function runInPod(tavola: Installation, id: string, script: string, extras: Extras = {}): Promise<string> {
  const { client, pods, logs } = tavola.kubernetes
  const [namespace = '', name] = id.split('/')
  const command = ['node', '--no-warnings', '--input-type=module', '-e', script]
  const env = [{ name: 'AWS_EC2_METADATA_DISABLED', value: 'true' }]
  const containers = [{ name: 'script', image: 'application', command, env, ...extras.container }]
  const spec = { restartPolicy: 'Never', containers, ...extras.pod }
  const labels = { ...extras.labels, script: name }
  await client.create(`/api/v1/namespaces/${namespace}/pods`, { metadata: { name, labels }, spec })
  const pod = await waitFor(`the pod ${id} has ended`, async () =>
    (await pods(namespace, `script=${name}`)).find(({ status }) =>
      ['Succeeded', 'Failed'].includes(status?.phase ?? ''),
    ),
  )
  const output = await logs(pod)
  if (pod.status?.phase === 'Failed') throw new Error(output)
  return output.trim()
}

/** Runs a `tavola` command with the environment and volumes of a server pod, in place of `kubectl exec`. */
export async function runAsServer(tavola: Installation, podName: string, ...args: string[]): Promise<string> {
  const [server] = await tavola.kubernetes.pods(NAMESPACE, 'app.kubernetes.io/component=server')
  const { env, envFrom, volumeMounts } = server!.spec.containers[0]!
  const container = { image: 'tavola', command: ['node', 'bin/tavola.js', ...args], env, envFrom, volumeMounts }
  return runInPod(tavola, `${NAMESPACE}/${podName}`, '', { container, pod: { volumes: server!.spec.volumes } })
}
