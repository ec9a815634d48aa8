/** Compactions are paced by a file attribute. The temporary folder must be on a file system such as ext4 or XFS. */
import { execFileSync } from 'node:child_process'
import { readdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { waitFor } from '../../scripts/harness/wait.ts'
import { silent } from '../../server/base/logger.ts'
import { TidyEngine } from '../helpers/stores.ts'
import { tempFolder } from '../helpers/temp.ts'

const isSynchronous = (path: string) => /^\S*S/.test(execFileSync('lsattr', ['-d', path], { encoding: 'utf8' }))

async function opened(t: ExecutionContext) {
  const path = join(await tempFolder(t), 'p')
  const warnings: string[] = []
  const engine = new TidyEngine({ ...silent, warn: (_, message) => void warnings.push(message) })
  t.teardown(() => engine.close())
  const { database } = await engine.open(path, 'p')
  const put = (key: string, text: string) => database.write([[key, Buffer.from(text)]])
  await put('key', 'small')
  return {
    database,
    warnings,
    rows: join(path, 'rows'),
    async grow() {
      for (let i = 0; i < 40; i++) await put(`large ${i}`, 'x'.repeat(2 ** 20))
    },
    commitUntil: (what: string, isDone: () => boolean) => waitFor(what, () => put('key', 'again').then(isDone)),
  }
}

test.serial('the table files of a large database are written synchronously, but not its logs', async t => {
  const { database, warnings, rows, grow, commitUntil } = await opened(t)
  const newest = (ending: string) => join(rows, readdirSync(rows).findLast(name => name.endsWith(ending))!)
  t.false(isSynchronous(rows))
  await grow()
  await commitUntil('the folder has the attribute', () => isSynchronous(rows))
  await database.compact(true)
  t.true(isSynchronous(newest('.sst')))
  await commitUntil('the new log has lost the attribute', () => !isSynchronous(newest('.log')))
  t.deepEqual(warnings, [])
})

test.serial('without chattr, the process warns once, and writes continue', async t => {
  const { PATH } = process.env
  t.teardown(() => void (process.env.PATH = PATH))
  process.env.PATH = await tempFolder(t)
  symlinkSync('/bin/sh', join(process.env.PATH, 'sh'))
  const { warnings, grow, commitUntil } = await opened(t)
  await grow()
  await commitUntil('the process warns', () => warnings.length > 0)
  await grow()
  t.deepEqual(warnings, ['compactions cannot be paced, so they may delay requests on a slow disk'])
})
