/** Sessions of keys and roles that leave the credentials file and return to it. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { ALLOW_ALL, roleArn } from '../../../server/gateway/access/records.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { BANK, SHOP, startAccess } from './harness.ts'

const KEY = { accessKeyId: 'ann', secretAccessKey: 'hush' }
const UNKNOWN = /^UnrecognizedClientException/

function contents({ hasKey = true, trusted = [SHOP] } = {}) {
  const trustPolicy = { Statement: { Effect: 'Allow', Action: '*', Principal: { AWS: trusted } } }
  return {
    accessKeys: hasKey ? [{ ...KEY, account: SHOP }] : [],
    roles: trusted.length > 0 ? [{ name: 'worker', account: SHOP, policy: ALLOW_ALL, trustPolicy }] : [],
  }
}

async function start(t: ExecutionContext) {
  const credentialsFile = join(await tempFolder(t), 'keys.json')
  await writeFile(credentialsFile, JSON.stringify(contents()))
  const world = await startAccess(t, { credentialsFile })
  const { clock, access, issuing } = world
  const loaded = () =>
    [access, issuing].map(({ directory }) => directory.list().users[0] ?? directory.findRole(roleArn(SHOP, 'worker')))
  return {
    ...world,
    async edit(file: object): Promise<void> {
      const before = loaded()
      await writeFile(credentialsFile, JSON.stringify(file))
      await until(() => clock.advance(500).then(() => loaded().every((identity, i) => identity !== before[i])))
      await clock.advance(2000)
    },
    async restart(file: object): Promise<void> {
      await writeFile(credentialsFile, JSON.stringify(file))
      await world.restart()
      await clock.advance(2000)
    },
  }
}

for (const change of ['edit', 'restart'] as const) {
  test(`sessions stay invalid when their role or key returns to the file (${change})`, async t => {
    const world = await start(t)
    const { session, attempt } = world
    const [ofRole, ofKey] = [await session('AssumeRole', KEY), await session('GetSessionToken', KEY)]
    await world[change](contents({ trusted: [BANK, SHOP] }))
    t.deepEqual([attempt(ofRole), attempt(ofKey)], [SHOP, SHOP])

    await world[change](contents({ trusted: [] }))
    for (const trusted of [[BANK], [SHOP]]) {
      await world[change](contents({ trusted }))
      t.regex(attempt(ofRole), UNKNOWN)
    }
    t.is(attempt(ofKey), SHOP)

    await world[change](contents({ hasKey: false }))
    await world[change](contents())
    const fresh = await session('AssumeRole', KEY)
    await world.restart(contents())
    t.regex(attempt(ofRole), UNKNOWN)
    t.regex(attempt(ofKey), UNKNOWN)
    t.deepEqual([attempt(KEY), attempt(fresh)], [SHOP, SHOP])
  })
}

test('a removal during an outage of the metadata applies at once and is saved later', async t => {
  const { session, attempt, edit, restart, metadata, clock, warnings } = await start(t)
  const old = await session('AssumeRole', KEY)
  const { commit } = metadata
  metadata.commit = () => Promise.reject(new Error('down'))
  await edit(contents({ trusted: [] }))
  await edit(contents())
  t.regex(attempt(old), UNKNOWN)
  t.regex(warnings.join(), /Cannot record/)
  metadata.commit = commit
  await clock.advance(5000)
  await restart(contents())
  t.regex(attempt(old), UNKNOWN)
})

test('sessions survive the first start that records the entries of the file', async t => {
  const { session, attempt, restart, store } = await start(t)
  const old = await session('AssumeRole', KEY)
  await store('access/credentials-file/entries')
  await restart(contents())
  t.is(attempt(old), SHOP)
})
