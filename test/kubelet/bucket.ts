/** An S3 server in a pod, for backups, exports and bulk puts. Its program is copied into Tavola's image. */
import { hash, randomBytes } from 'node:crypto'
import { s3BinaryHere } from '../../scripts/s3-server.ts'
import { issue } from '../helpers/certificates.ts'
import type { Terminal } from './terminal.ts'

export const KEYS = { AWS_ACCESS_KEY_ID: 'tavola', AWS_SECRET_ACCESS_KEY: 'tavola-secret' }
const PORT = 7070
const TLS = ['--cert', '/tls/tls.crt', '--key', '/tls/tls.key']
const SERVE = `
mkdir -p /data/backups /data/files
until [ -x /tmp/versitygw ]; do sleep 1; done
exec /tmp/versitygw --port :${PORT} --access ${KEYS.AWS_ACCESS_KEY_ID} --secret ${KEYS.AWS_SECRET_ACCESS_KEY} \\
  "$@" --quiet posix --nometa /data`

/** Starts the server with the buckets `backups` and `files`, and returns the chart's values that use it. */
export async function startBuckets(
  terminal: Terminal,
  image: string,
  nodeName?: string,
  { hasTls = false } = {},
): Promise<string[]> {
  const { ca, certificate, key } = await issue(terminal.folder, 's3', ['DNS:s3.buckets.svc'])
  const volumes = [{ name: 'tls', secret: { secretName: 's3' } }]
  const volumeMounts = [{ name: 'tls', mountPath: '/tls' }]
  const container = {
    name: 's3',
    image,
    volumeMounts,
    command: ['sh', '-c', SERVE, 'sh', ...(hasTls ? TLS : [])],
    resources: { requests: { cpu: '100m' } },
  }
  const metadata = { namespace: 'buckets', name: 's3', labels: { app: 's3' } }
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName, containers: [container], volumes } }
  const keys = Object.entries(KEYS).map(pair => `--from-literal ${pair.join('=')}`)
  await terminal.run(`
    kubectl create namespace buckets
    kubectl get namespace tavola || kubectl create namespace tavola
    kubectl create secret tls s3 --namespace buckets --cert '${certificate}' --key '${key}'
    kubectl create secret generic buckets-ca --namespace tavola --from-file 'ca.crt=${ca}'
    kubectl create secret generic buckets --namespace tavola ${keys.join(' ')}
    kubectl wait --namespace buckets serviceaccount/default --for=create --timeout=5m`)
  await terminal.run('kubectl create --filename -', JSON.stringify(pod))
  await terminal.run(`
    kubectl expose --namespace buckets pod/s3 --port ${PORT}
    kubectl wait --namespace buckets pod/s3 --for=condition=Ready --timeout=5m
    kubectl exec --stdin --namespace buckets s3 -- sh -c 'cd /tmp; cat >new; chmod +x new; mv new versitygw' \\
      <'${s3BinaryHere()}'`)
  return [
    await keyValue(terminal),
    'backups.store=s3://backups/tavola',
    'backups.buckets=s3:',
    `backups.s3Endpoint=${hasTls ? 'https' : 'http'}://s3.buckets.svc:${PORT}`,
    'backups.s3Region=us-east-1',
    'backups.existingSecret=buckets',
    ...(hasTls ? ['backups.caSecret=buckets-ca'] : []),
  ]
}

/** The chart needs a key that exists outside the cluster: a copy of the generated one, or else one's own. */
async function keyValue(terminal: Terminal): Promise<string> {
  const generated = await terminal.run(
    "kubectl get secret tavola-encryption --namespace tavola --ignore-not-found --output 'jsonpath={.data.key}'",
  )
  if (generated.trim()) return `encryption.keyFingerprint=${hash('sha256', Buffer.from(generated, 'base64'))}`
  const key = randomBytes(32).toString('base64')
  await terminal.run(`kubectl create secret generic own-key --namespace tavola --from-literal 'key=${key}'`)
  return 'encryption.existingSecret=own-key'
}
