/** The address that client commands call. These tests only read command lines, and make no connection. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import type { CommanderError } from 'commander'
import { createProgram, readConfig } from '../../server/main/cli/config.ts'
import { translateLocalFlags } from '../../server/main/cli/local-flags.ts'
import { tempFolder } from '../helpers/temp.ts'

const DEFAULT = 'http://127.0.0.1:8000'
const OTHER = 'http://127.0.0.1:8001'
const CLIENTS = [
  'status',
  'top',
  'sql',
  'support',
  'usage',
  'remove-replica eu-west-1 --all',
  'dump orders folder',
  'load items.csv',
  'bench',
  'revert orders --from now --to now',
  'undelete orders',
  'convert template.yaml --create',
]

/** Returns the error that ends a command line, if the environment has only these variables. */
function errorsOf(line: string, variables: NodeJS.ProcessEnv): string[] {
  const { env } = process
  process.env = variables
  try {
    const program = createProgram(() => {})
    for (const command of program.commands) command.exitOverride().configureOutput({ writeErr() {} })
    program.parse(translateLocalFlags(program, line.split(' ')), { from: 'user' })
    return []
  } catch (error) {
    return [`${(error as CommanderError).exitCode} ${(error as Error).message}`]
  } finally {
    process.env = env
  }
}

const refusal = (name: string): string =>
  `1 error: ${name} differs from the default address. Choose one with --api ${OTHER} or --api ${DEFAULT}`

test('every command refuses its default address if a variable of AWS names another one', t => {
  for (const line of CLIENTS)
    for (const name of ['AWS_ENDPOINT_URL', 'AWS_ENDPOINT_URL_DYNAMODB'])
      t.deepEqual(errorsOf(line, { [name]: OTHER }), [refusal(name)], line)
  t.like(readConfig(['node', 'tavola', 'status']), { api: DEFAULT })
})

test('the variable for DynamoDB takes precedence unless it is empty', t => {
  const given = (AWS_ENDPOINT_URL_DYNAMODB: string, AWS_ENDPOINT_URL: string) =>
    errorsOf('top', { AWS_ENDPOINT_URL_DYNAMODB, AWS_ENDPOINT_URL })
  t.deepEqual(given(DEFAULT, OTHER), [])
  t.deepEqual(given(OTHER, DEFAULT), [refusal('AWS_ENDPOINT_URL_DYNAMODB')])
  t.deepEqual(given('', OTHER), [refusal('AWS_ENDPOINT_URL')])
})

test('other spellings of the default address are accepted', t => {
  for (const AWS_ENDPOINT_URL of [undefined, '', DEFAULT, `${DEFAULT}/`, 'http://localhost:8000'])
    t.deepEqual(errorsOf('load items.csv', { AWS_ENDPOINT_URL }), [], AWS_ENDPOINT_URL)
})

test('a command that is given an address, or calls none, is accepted', async t => {
  const file = join(await tempFolder(t), 'tavola.yaml')
  await writeFile(file, `api: ${DEFAULT}`)
  const lines = [
    ...CLIENTS.flatMap(line => [`${line} --api ${DEFAULT}`, `${line} --endpoint-url ${DEFAULT}`]),
    `status --config ${file}`,
    'status --etcd http://127.0.0.1:1',
    'convert template.yaml',
    `copy orders --from ${OTHER} --to ${DEFAULT}`,
    '--in-memory',
  ]
  for (const line of lines) t.deepEqual(errorsOf(line, { AWS_ENDPOINT_URL: OTHER }), [], line)
  t.deepEqual(errorsOf('top', { AWS_ENDPOINT_URL: OTHER, TAVOLA_API: DEFAULT }), [])
})

test('--endpoint-url sets the address as --api does', t => {
  for (const flags of [['--endpoint-url', OTHER], [`--endpoint-url=${OTHER}`]])
    t.like(readConfig(['node', 'tavola', 'status', ...flags]), { api: OTHER })
})
