/** The file of `--peers`. */
import { readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import test from 'ava'
import { parsePeers } from '../../server/main/adapters/peers/peers-file.ts'
import { issue } from '../helpers/certificates.ts'
import { tempFolder } from '../helpers/temp.ts'

const SECRET = 'a-secret-of-both-regions'
const WEST = {
  region: 'eu-west-1',
  endpoint: 'https://west.example:8443',
  accessKeyId: 'pair',
  secretAccessKey: SECRET,
}

const parse = (text: string, path = '/nowhere/peers.yaml') => parsePeers(text, path, 'us-east-1')
const fileOf = (...peers: object[]) => JSON.stringify({ peers })

test('entries are read from YAML, and the own region is left out', t => {
  const text = `peers:
  - { region: us-east-1, endpoint: 'http://127.0.0.1:8000' }
  - { region: ap-south-1, endpoint: 'http://127.0.0.1:8001/', ca: }
  - region: eu-west-1
    endpoint: HTTPS://West.example:8443
    accessKeyId: pair
    secretAccessKey: ' ${SECRET} '`
  t.deepEqual(parse(text), [
    { region: 'ap-south-1', endpoint: 'http://127.0.0.1:8001', key: undefined, ca: undefined },
    {
      region: 'eu-west-1',
      endpoint: WEST.endpoint,
      key: { accessKeyId: 'pair', secretAccessKey: SECRET },
      ca: undefined,
    },
  ])
  t.deepEqual(parse('peers: []'), [])
})

test('ca is a certificate, or the path of one beside the file', async t => {
  const folder = await tempFolder(t)
  const files = await issue(folder, 'west')
  const pem = (await readFile(files.ca, 'utf8')).trim()
  const read = (ca: string) => parse(fileOf({ ...WEST, ca }), join(folder, 'peers.yaml'))[0]!.ca!.trim()
  for (const ca of [pem, files.ca, basename(files.ca)]) t.is(read(ca), pem)
  t.throws(() => read('missing.pem'), { message: 'peers[0]: the file of ca cannot be read: ENOENT' })
  t.throws(() => read(files.key), { message: /ca is not a certificate in PEM format$/ })
  t.throws(() => read(pem.replaceAll('\n', ' ')), { message: /Write "ca: \|"/ })
})

const WRONG: [what: string, text: string, message: RegExp][] = [
  ['an empty file', '# nothing\n', /the file is empty/],
  ['a mapping of peers', 'peers: { region: a }', /peers must be a list/],
  ['too many peers', fileOf(...Array(65).fill(WEST)), /more than 64 peers/],
  ['a region twice', fileOf(WEST, { ...WEST, accessKeyId: 'other' }), /listed twice/],
  ['one key for two peers', fileOf(WEST, { ...WEST, region: 'b' }), /one key per pair/],
  ['a misspelled field', fileOf({ ...WEST, CA: 'x' }), /peers\[0\]: the field CA must be spelled ca/],
  ['no region', fileOf(WEST, { endpoint: WEST.endpoint }), /peers\[1\]: region must be/],
  ['an endpoint without a scheme', fileOf({ ...WEST, endpoint: 'west.example:8443' }), /endpoint must be a URL/],
  ['an endpoint with a path', fileOf({ ...WEST, endpoint: `${WEST.endpoint}/api` }), /endpoint must be a URL/],
  ['an endpoint with a password', fileOf({ ...WEST, endpoint: `https://a:${SECRET}@west.example` }), /must be a URL/],
  ['a key without TLS', fileOf({ ...WEST, endpoint: 'http://west.example' }), /clear text/],
  ['a CA without TLS', fileOf({ ...WEST, endpoint: 'http://localhost', ca: 'x' }), /ca needs an endpoint/],
  ['half of a key', fileOf({ ...WEST, accessKeyId: undefined }), /must be given together/],
  ['an ID with a slash', fileOf({ ...WEST, accessKeyId: 'a/b' }), /accessKeyId may contain only/],
  ['a short secret', fileOf({ ...WEST, secretAccessKey: 'short' }), /at least 16/],
  ['a secret with a space', fileOf({ ...WEST, secretAccessKey: `${SECRET} x` }), /no spaces/],
  ['a secret that is a number', fileOf({ ...WEST, secretAccessKey: 1234567890123456 }), /Put it in quotes/],
  ['a secret that is a list', fileOf({ ...WEST, secretAccessKey: [SECRET] }), /must be a text/],
  ['broken YAML', `peers:\n  - secretAccessKey: "${SECRET}\n`, /is not valid YAML/],
]

for (const [what, text, message] of WRONG)
  test(`${what} is refused without quoting the secret`, t => {
    t.false(t.throws(() => parse(text), { message }).message.includes(SECRET))
  })
