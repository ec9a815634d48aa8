/** An S3 server in a pod, for backups, exports and bulk puts. Its program is copied into Tavola's image. */
import { s3BinaryHere } from '../../scripts/s3-server.ts'
import type { Terminal } from './terminal.ts'

const KEYS = { AWS_ACCESS_KEY_ID: 'tavola', AWS_SECRET_ACCESS_KEY: 'tavola-secret' }
const PORT = 7070
const SERVE = `
mkdir -p /data/backups /data/files
until [ -x /tmp/versitygw ]; do sleep 1; done
exec /tmp/versitygw --port :${PORT} --access ${KEYS.AWS_ACCESS_KEY_ID} --secret ${KEYS.AWS_SECRET_ACCESS_KEY} \\
  --quiet posix --nometa /data`

/** Starts the server with the buckets `backups` and `files`, and returns the chart's values that use it. */
export async function startBuckets(terminal: Terminal, image: string, nodeName?: string): Promise<string[]> {
  const container = { name: 's3', image, command: ['sh', '-c', SERVE], resources: { requests: { cpu: '100m' } } }
  const metadata = { namespace: 'buckets', name: 's3', labels: { app: 's3' } }
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName, containers: [container] } }
  const keys = Object.entries(KEYS).map(pair => `--from-literal ${pair.join('=')}`)
  await terminal.run(`
    kubectl create namespace buckets
    kubectl create namespace tavola
    kubectl create secret generic buckets --namespace tavola ${keys.join(' ')}
    kubectl wait --namespace buckets serviceaccount/default --for=create --timeout=5m`)
  await terminal.run('kubectl create --filename -', JSON.stringify(pod))
  await terminal.run(`
    kubectl expose --namespace buckets pod/s3 --port ${PORT}
    kubectl wait --namespace buckets pod/s3 --for=condition=Ready --timeout=5m
    kubectl exec --stdin --namespace buckets s3 -- sh -c 'cd /tmp; cat >new; chmod +x new; mv new versitygw' \\
      <'${s3BinaryHere()}'`)
  return [
    'backups.store=s3://backups/tavola',
    'backups.buckets=s3:',
    `backups.s3Endpoint=http://s3.buckets.svc:${PORT}`,
    'backups.s3Region=us-east-1',
    'backups.existingSecret=buckets',
  ]
}
