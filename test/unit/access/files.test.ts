/** The files that people write, as their editors save them. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inspect } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { readPem, readToken } from '../../../server/base/files/text-file.ts'
import { parseCredentials } from '../../../server/gateway/access/file/credentials.ts'
import { KeyRefused } from '../../../server/ports/encryption/errors.ts'
import { readKeyFile } from '../../../server/ports/encryption/providers/file.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { SHOP, startAccess } from './harness.ts'

const KEY = { accessKeyId: 'a', secretAccessKey: 'hush' }
const latin1 = (text: string) => Buffer.from(text, 'latin1')
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')
const savedForms = (text: string) => [text, `\ufeff${text}`, text.replaceAll('\n', '\r'), text.replaceAll('\n', '\r\n')]
const parseKey = (fields: string) => parseCredentials(`accessKeys: [{accessKeyId: a, ${fields}}]`).users[0]!
const leading = (value: string) => ({ keys: new Map([['dynamodb:leadingkeys', [value]]]) })

async function file(t: ExecutionContext, contents: string | Buffer): Promise<string> {
  const path = join(await tempFolder(t), 'file')
  await writeFile(path, contents)
  return path
}

function denying(operator: string, value: string): string {
  return `accessKeys:
  - accessKeyId: a
    secretAccessKey: hush
    account: ${SHOP}
    policy:
      Statement:
        - { Effect: Allow, Action: "*", Resource: "*" }
        - Effect: Deny
          Action: "*"
          Resource: "*"
          Condition: { "ForAnyValue:${operator}": { dynamodb:LeadingKeys: [${value}] } }
`
}

async function start(t: ExecutionContext, contents: string | Buffer) {
  return startAccess(t, { credentialsFile: await file(t, contents) })
}

test('a Deny holds in every accepted form of the credentials file, and other forms are explained', async t => {
  const text = denying('StringEquals', 'Zürich')
  const latin1Comment = Buffer.concat([latin1('# Schlüssel\n'), Buffer.from(text)])
  for (const saved of savedForms(text)) {
    const { attempt } = await start(t, saved)
    t.regex(attempt(KEY, leading('Zürich')), /explicit deny/)
    t.is(attempt(KEY, leading('Bern')), SHOP)
  }
  const rows: [string | Buffer, RegExp][] = [
    [latin1(text), /not valid UTF-8. Save the whole file as UTF-8/],
    [latin1Comment, /not valid UTF-8.*including its comments/],
    [utf16(text), /UTF-16.*Save it as UTF-8/],
    ['', /the file is empty.*accessKeys: \[\]/],
    ['# nothing yet\n', /the file is empty/],
    [text.replaceAll('  ', '\t'), /line 2 .*Indent with spaces/],
    [text.replace('policy:', 'Policy:'), /accessKeys\[0\]: the field Policy must be spelled policy/],
    [text.padEnd(4 * 2 ** 20 + 1), /larger than 4 MB/],
  ]
  for (const [saved, message] of rows) await t.throwsAsync(start(t, saved), { message })
})

test('unquoted numbers in a policy are exact or refused', async t => {
  const rows: [operator: string, written: string, denied: string, allowed: string][] = [
    ['StringEquals', '1234567890123456789', '1234567890123456789', '1234567890123456800'],
    ['StringEquals', '0.0000001', '0.0000001', '1e-7'],
    ['StringEquals', '"007"', '007', '7'],
    ['NumericEquals', '0.12345678901234567890', '0.1234567890123456789', '0.12345678901234568'],
    ['NumericEquals', '007', '7', '8'],
    ['NumericEquals', '0x20000000000001', '9007199254740993', '9007199254740992'],
  ]
  for (const [operator, written, denied, allowed] of rows) {
    const { attempt } = await start(t, denying(operator, written))
    t.regex(attempt(KEY, leading(denied)), /explicit deny/, written)
    t.is(attempt(KEY, leading(allowed)), SHOP, written)
  }
  const message = /^accessKeys\[0\]: policy gives "dynamodb:LeadingKeys" the value .* in quotes$/
  for (const written of ['007', '1.10', '1e3', '0x10', '+41', 'True'])
    t.throws(() => parseCredentials(denying('StringEquals', written)), { message }, written)
  t.throws(() => parseCredentials(denying('NumericEquals', '1.000')), { message })
})

test('expiresAt accepts the spellings that have one meaning', t => {
  const expiry = (written: string) => parseKey(`secretAccessKey: hush, expiresAt: ${written}`).keys[0]!.expiresAt
  const time = Date.UTC(2027, 11, 1, 18)
  const exact = [
    '2027-12-01T18:00:00Z',
    '2027-12-01T19:00:00.000+01:00',
    '2027-12-01 18:00 UTC',
    '2027-12-01 19:00:00 +0100',
    '"Wed, 01 Dec 2027 18:00:00 GMT"',
    'Wed Dec  1 18:00:00 UTC 2027',
    '"December 1, 2027 6:00 PM GMT"',
    String(time),
  ]
  for (const written of exact) t.is(expiry(written), time, written)
  t.is(expiry('2028-02-29'), Date.UTC(2028, 1, 29))
  for (const written of ['2027/12/31', '12/31/2027', '31 Dec 2027']) t.is(expiry(written), +new Date(2027, 11, 31))
  const refused: [RegExp, string[]][] = [
    [/expiresAt could begin with the day or the month/, ['01.12.2027', '12/01/2027']],
    [/expiresAt names a day/, ['2027-02-30', '2027-02-29T00:00:00Z', '31 Apr 2027']],
    [
      /expiresAt must be a time/,
      ['"90"', '90', '20271201', '1827684000', '1/12/27', '2027-12-01-05', 'in 90', '', 'true'],
    ],
  ]
  for (const [message, spellings] of refused)
    for (const written of spellings) t.throws(() => expiry(written), { message }, written)
})

test('anchors and merge keys share fields between entries', t => {
  const { users } = parseCredentials(`accessKeys:
  - &first { accessKeyId: a, secretAccessKey: hush, account: 017, administrator: True, tags: { 007: x } }
  - { <<: *first, accessKeyId: b }`)
  t.like(users[1], { name: 'b', account: '000000000017', isAdministrator: true, tags: { '007': 'x' } })
})

test('errors in the credentials file give the place and never the secret', t => {
  const rows: [fields: string, message: RegExp][] = [
    ['secretAccessKey:hush', /^accessKeys\[0\]: put a space after "secretAccessKey:"/],
    ['secretAccessKey: *hush', /alias/],
    ['secretAccessKey: !hush x', /^line 1/],
    ['secretAccessKey: 4711', /secretAccessKey .* Put it in quotes/],
    ['secretAccessKey: a,hush', /a field is unknown/],
    ['aws_secret_access_key: hush', /must be spelled secretAccessKey/],
    [`secretAccessKey: ${'hush'.repeat(65)}`, /256 characters/],
    ['secretAccessKey: hush, polcy: {}', /the field polcy is unknown/],
    ['secretAccessKey: hush, constructor: {}', /the field constructor is unknown/],
    ['secretAccessKey: hush, policy: ', /policy is invalid/],
    ['secretAccessKey: hush, policy: &a [*a]', /policy is too large or nested too deeply/],
    [`secretAccessKey: hush, policy: ${'['.repeat(20_000)}`, /^line 1/],
    ['secretAccessKey: hush, policy: {Id: a, Id: b}', /DUPLICATE_KEY/],
    ['secretAccessKey: hush, account: shop', /12 digits/],
    ['secretAccessKey: hush, account: 1.11111E+11', /12 digits/],
    ['secretAccessKey: hush, administrator: "no"', /true or false/],
    ['secretAccessKey: hush}, {accessKeyId: a, secretAccessKey: b', /same accessKeyId/],
  ]
  for (const [fields, message] of rows)
    t.notRegex(inspect(t.throws(() => parseKey(fields), { message })).split('\n')[0]!, /hush|4711/)
})

test('token, key and PEM files follow the same rules', async t => {
  const keys = `# Schlüssel\nnew ${Buffer.alloc(32, 1).toString('base64')}\n\n${Buffer.alloc(32, 2).toString('base64')}\n`
  const pem = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
  for (const saved of savedForms('hush\n')) t.is(await readToken(await file(t, saved)), 'hush')
  for (const saved of savedForms(pem)) t.is(String(await readPem(await file(t, saved))), pem)
  for (const saved of savedForms(keys))
    t.like(await readKeyFile(await file(t, saved)), [{ name: 'new' }, { name: 'default' }])

  for (const read of [readToken, readPem, readKeyFile])
    await t.throwsAsync(read(await file(t, utf16('hush\n'))), { message: /file: .*UTF-16/ })
  for (const saved of ['', 'hush\nhush', 'hüsh'])
    await t.throwsAsync(readToken(await file(t, saved)), { message: /must contain one token/ })
  await t.throwsAsync(readPem(await file(t, 'hush')), { message: /not in PEM format/ })
  await t.throwsAsync(readKeyFile(await file(t, latin1(keys))), { instanceOf: KeyRefused, message: /not valid UTF-8/ })
})
