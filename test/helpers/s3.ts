import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { untilSuccess } from '../../scripts/harness/wait.ts'
import { launch } from '../../scripts/process.ts'
import { s3BinaryHere } from '../../scripts/s3-server.ts'
import { makeTempFolder } from './temp.ts'

export type TestS3 = { endpoint: string; close(): Promise<void> }

const ACCESS_KEY = 'tavola'
const SECRET_KEY = 'tavola-secret'

/** Starts the server with `buckets`. The credentials are put where the SDK looks for them. */
export async function startS3(buckets: string[]): Promise<TestS3> {
  const folder = await makeTempFolder()
  for (const bucket of buckets) await mkdir(join(folder.path, bucket))
  process.env.AWS_ACCESS_KEY_ID = ACCESS_KEY
  process.env.AWS_SECRET_ACCESS_KEY = SECRET_KEY
  const port = await freePorts(1)
  const access = ['--access', ACCESS_KEY, '--secret', SECRET_KEY]
  const options = ['--port', `127.0.0.1:${port}`, ...access, '--quiet', 'posix', '--nometa', folder.path]
  const server = launch([s3BinaryHere(), ...options], { stdio: 'ignore' })
  const endpoint = `http://127.0.0.1:${port}`
  await untilSuccess(() => fetch(endpoint))
  return { endpoint, close: () => server.kill('SIGKILL').then(folder.remove) }
}
