import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import type { TlsFiles } from '../../server/main/adapters/cluster-adapters.ts'

/** Creates a CA and a certificate for this machine in `folder`, and returns their paths. It needs OpenSSL 3. */
export function issue(folder: string): TlsFiles {
  const create = (name: string, ...more: string[]) => {
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', `${name}.key`]
    const args = ['req', '-x509', ...key, '-subj', `/CN=${name}`, '-out', `${name}.pem`, ...more]
    execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' })
  }
  const extensions = ['basicConstraints=CA:FALSE', 'subjectAltName=DNS:localhost,IP:127.0.0.1']
  create('ca')
  create('node', '-CA', 'ca.pem', '-CAkey', 'ca.key', ...extensions.flatMap(each => ['-addext', each]))
  return { ca: join(folder, 'ca.pem'), certificate: join(folder, 'node.pem'), key: join(folder, 'node.key') }
}
