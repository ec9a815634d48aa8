/** The last release stores items in pieces, with an older RocksDB. It may return to a store during an upgrade. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { type Build, ofCommit, own, VERSION_0_7 } from '../../scripts/harness/builds.ts'
import { tempFolder } from '../helpers/temp.ts'
import type { Report, Step } from './store-steps.ts'

async function run({ main }: Build, path: string, ...steps: Step[]): Promise<Report> {
  const args = [join(import.meta.dirname, 'store-steps.ts'), join(main, '../..'), path, ...steps.map(String)]
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout)
}

test('both versions read and overwrite the items of the other, and agree with a replica that stays on 0.7', async t => {
  const released = await ofCommit(VERSION_0_7)
  t.teardown(released.remove)
  const folder = await tempFolder(t)
  const path = join(folder, 'upgraded')
  const [replica, first] = await Promise.all([
    run(released, join(folder, 'replica'), ...[1, 2, 3, 4, 5].flatMap((round): Step[] => [round, 'digest'])),
    run(released, path, 1),
  ])
  t.true(first.pieces > 100)

  const begun = await run(own, path, 'digest', 2, 'join a page', 'digest')
  t.deepEqual(begun.digests, replica.digests.slice(0, 2))
  t.not(begun.rocksdb, first.rocksdb, 'each version runs with its own library')
  t.true(begun.pieces > 0 && begun.pieces < first.pieces)

  // It writes pieces among the items that were joined already.
  t.deepEqual((await run(released, path, 'digest', 3)).digests, [replica.digests[1]])
  t.like(await run(own, path, 'join all', 'digest', 4, 'compact'), { digests: [replica.digests[2]], pieces: 0 })

  const returned = await run(released, path, 'digest', 5, 'compact', 'digest')
  t.deepEqual(returned.digests, replica.digests.slice(3))
  t.true(returned.pieces > 100)
  t.like(await run(own, path, 'join all', 'digest'), { digests: [replica.digests[4]], pieces: 0 })
})
