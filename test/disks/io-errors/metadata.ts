/** Commits to the metadata of a single process, and throws if an acknowledged commit is missing. See each-call.ts. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { MetadataFile } from '../../../server/ports/metadata/local/file.ts'
import { failEachCall, folder, runSteps } from './each-call.ts'

const path = join(folder, 'metadata.db')
const value = 'v'.repeat(3000)

await failEachCall(run, { check })

function check(): void {
  using database = new DatabaseSync(path)
  assert.equal(database.prepare('PRAGMA integrity_check').get()!.integrity_check, 'ok')
}

function run(): Promise<void> {
  const acknowledged: string[] = []
  let file: MetadataFile
  let version = 0
  const open = async () => {
    file = new MetadataFile(path)
    const { entries } = await file.open()
    for (const key of acknowledged) assert.equal(entries.find(entry => entry.key === key)?.value, value)
  }
  const commit = async () => {
    const key = `key ${++version}`
    await file.write([{ key, value }], [], version)
    acknowledged.push(key)
  }
  const close = () => file.close()
  return runSteps([open, commit, commit, close, open, commit, close, open, close])
}
