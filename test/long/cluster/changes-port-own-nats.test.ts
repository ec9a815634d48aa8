/** Changes are published on, and read from, a company's own NATS with its own authority and logins. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect, nkeys } from '@nats-io/transport-node'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { launchTavola, spawnTavola } from '../../../scripts/harness/process.ts'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { launch } from '../../../scripts/process.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { changesPlace } from '../../../server/main/adapters/nats.ts'
import { NatsLink } from '../../../server/ports/nats/link.ts'
import { clientsOf, keyIn, streamedTable, streamOf, write } from '../../changes/port/site.ts'
import { issue } from '../../helpers/certificates.ts'
import { clientOf } from '../../helpers/clients.ts'
import { tempFolder } from '../../helpers/temp.ts'

type KeyPair = ReturnType<typeof nkeys.createUser>

const PASSWORD = 'p@ss word/1'
const WITH_PASSWORD = `authorization { user: tavola, password: "${PASSWORD}" }`

async function startNats(t: ExecutionContext, login: string) {
  t.timeout(120_000)
  const [folder, port] = [await tempFolder(t), await freePorts(2)]
  const company = await issue(folder, 'company')
  const file = async (name: string, text: string) => writeFile(join(folder, name), text).then(() => join(folder, name))
  const tls = JSON.stringify({ cert_file: company.certificate, key_file: company.key })
  const config = `listen: 127.0.0.1:${port}\njetstream { store_dir: ${JSON.stringify(folder)} }\ntls ${tls}\n${login}\n`
  const nats = launch([binariesHere().nats, '--config', await file('nats.conf', config)])
  t.teardown(() => nats.kill('SIGKILL'))
  await nats.prints(/Server is ready/, nats.stderr)
  async function start(args: string[], user = '') {
    const own = [
      `--nats=tls://${user}localhost:${port}`,
      `--changes-nats-ca=${company.ca}`,
      `--changes-port=${port + 1}`,
    ]
    const tavola = await spawnTavola(['--in-memory', ...own, ...args])
    t.teardown(() => tavola.kill('SIGKILL'))
    const db = clientOf(tavola.endpoint)
    await streamedTable(db, 'orders')
    await write(db, 'orders', ['first'])
    const connection = await connect({ servers: `127.0.0.1:${port + 1}` })
    t.teardown(() => connection.close())
    const { consumer } = await clientsOf(connection)
    return { tavola, read: async () => keyIn((await (await consumer(streamOf('orders', '123456789012'))).next())!) }
  }
  return { folder, port, company, file, start }
}

function token(issuer: KeyPair, subject: KeyPair, nats: object): string {
  const part = (json: object) => Buffer.from(JSON.stringify(json)).toString('base64url')
  const claims = {
    iat: 1_700_000_000,
    iss: issuer.getPublicKey(),
    sub: subject.getPublicKey(),
    name: 'test',
    nats: { ...nats, version: 2 },
  }
  const text = `${part({ typ: 'JWT', alg: 'ed25519-nkey' })}.${part(claims)}`
  return `${text}.${Buffer.from(issuer.sign(Buffer.from(text))).toString('base64url')}`
}

test.serial('a wrong password is reported, and the right one needs no restart', async t => {
  const { file, start } = await startNats(t, WITH_PASSWORD)
  const path = await file('password', 'wrong\n')
  const { tavola, read } = await start(['--changes-nats-user=tavola', `--changes-nats-password-file=${path}`])
  await tavola.prints(/cannot connect to the NATS of the changes/, tavola.stderr)
  await t.throwsAsync(read(), { message: /NATS of the changes is unavailable: .*Authorization Violation/ })
  await file('password', `${PASSWORD}\n`)
  t.is(await untilSuccess(read), 'first')
})

test.serial('a URL can have the user and the password', async t => {
  const { start } = await startNats(t, WITH_PASSWORD)
  t.is(await (await start([], `tavola:${encodeURIComponent(PASSWORD)}@`)).read(), 'first')
})

test.serial('a credentials file logs in at a NATS in operator mode', async t => {
  const [operator, system, account, user] = [
    nkeys.createOperator(),
    nkeys.createAccount(),
    nkeys.createAccount(),
    nkeys.createUser(),
  ]
  const unlimited = { subs: -1, data: -1, payload: -1 }
  const limits = { ...unlimited, conn: -1, mem_storage: -1, disk_storage: -1, streams: -1, consumer: -1 }
  const accounts = {
    [system.getPublicKey()]: token(operator, system, { type: 'account' }),
    [account.getPublicKey()]: token(operator, account, { type: 'account', limits }),
  }
  const { file, start } = await startNats(
    t,
    `operator: ${token(operator, operator, { type: 'operator' })}\nsystem_account: ${system.getPublicKey()}\nresolver: MEMORY\nresolver_preload: ${JSON.stringify(accounts)}`,
  )
  const block = (name: string, text: string) => `-----BEGIN ${name}-----\n${text}\n------END ${name}------\n\n`
  const seed = Buffer.from(user.getSeed()).toString()
  const credentials =
    block('NATS USER JWT', token(account, user, { type: 'user', ...unlimited })) + block('USER NKEY SEED', seed)
  t.is(await (await start([`--changes-nats-credentials=${await file('creds', credentials)}`])).read(), 'first')
})

test.serial('in a cluster with mutual TLS, either the own or the internal authority is trusted', async t => {
  const { folder, port, company } = await startNats(t, WITH_PASSWORD)
  const urls = [`tls://tavola:${encodeURIComponent(PASSWORD)}@localhost:${port}`]
  for (const place of [
    changesPlace(urls, { changesNatsCa: company.ca }, await issue(folder, 'internal')),
    changesPlace(urls, {}, company),
  ]) {
    const link = new NatsLink(place, systemClock, error => t.fail(error.message))
    t.teardown(() => link.close())
    t.false((await link.opened()).isClosed())
  }
})

test.serial('options that contradict each other are refused at the start', async t => {
  const nats = '--nats=nats://127.0.0.1:1'
  const refusals: [string[], RegExp][] = [
    [['--changes-port=1'], /--changes-port needs the NATS/],
    [[nats, '--changes-encrypt'], /--changes-encrypt needs --encryption-key-file/],
    [[nats, '--changes-nats-user=tavola'], /need each other/],
    [[nats, '--changes-nats-ca=missing.pem'], /Cannot use missing.pem/],
  ]
  for (const [args, message] of refusals) await t.throwsAsync(launchTavola(['--in-memory', ...args]).ready, { message })
})
