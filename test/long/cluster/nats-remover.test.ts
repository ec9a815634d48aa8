/** The removal of servers on a NATS that has users of its own. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { Server } from '../../../scripts/cluster/process.ts'
import type { RemoveNatsConfig } from '../../../server/main/cli/admin-commands.ts'
import { removalOptionsOf } from '../../../server/main/cli/remove-nats.ts'
import { connectAsRemover } from '../../../server/ports/log/jetstream/sets/membership.ts'
import { issue, issueAnother } from '../../helpers/certificates.ts'
import { examplesOf } from '../../helpers/manual.ts'
import { tempFolder } from '../../helpers/temp.ts'

const SETTINGS = examplesOf('docs/reference/nats.md').find(({ code }) => code.includes('accounts {'))!.code

async function serve(t: ExecutionContext, folder: string, settings: string): Promise<number> {
  const [port, config] = [await freePorts(2), join(folder, 'nats.conf')]
  await writeFile(config, `listen: 127.0.0.1:${port}\nhttp: 127.0.0.1:${port + 1}\n${settings}`)
  const server = new Server({
    name: 'nats',
    command: [binariesHere().nats, '--config', config],
    environment: { REMOVER_PASSWORD: 'secret' },
    log: join(folder, 'nats.log'),
    ready: async () => (await fetch(`http://127.0.0.1:${port + 1}/healthz`)).ok,
  })
  t.teardown(() => server.kill())
  await server.start()
  return port
}

async function logIn(config: Partial<RemoveNatsConfig>): Promise<void> {
  await (await connectAsRemover(await removalOptionsOf(config as RemoveNatsConfig))).close()
}

test("the manual's user needs its password", async t => {
  const folder = await tempFolder(t)
  const nats = [`nats://127.0.0.1:${await serve(t, folder, SETTINGS)}`]
  const removerPasswordFile = join(folder, 'password')
  await t.throwsAsync(logIn({ nats }), { message: /Authorization Violation.*--remover-password-file/ })
  await t.throwsAsync(logIn({ nats, removerPasswordFile }), { message: /cannot be read/ })
  await writeFile(removerPasswordFile, 'secret\n')
  await logIn({ nats, removerPasswordFile })
})

test('a certificate that NATS maps to an ordinary account is refused', async t => {
  const folder = await tempFolder(t)
  const tls = await issue(folder, 'ours')
  const own = await issueAnother(folder, 'ours', 'remover', ['DNS:tavola-remover'])
  const files = JSON.stringify({ ca_file: tls.ca, cert_file: tls.certificate, key_file: tls.key, verify_and_map: true })
  const accounts = SETTINGS.replace(/password: \S+/, '').replace(
    'accounts {',
    'accounts {\nAPP { users: [{ user: localhost }] }',
  )
  const nats = [`tls://localhost:${await serve(t, folder, `tls ${files}\n${accounts}`)}`]
  await t.throwsAsync(logIn({ nats, tls }), { message: /it chose another account/ })
  await t.throwsAsync(logIn({ nats, tls, removerCert: own.certificate }), { message: /need each other/ })
  await logIn({ nats, tls, removerCert: own.certificate, removerKey: own.key })
})
