/** Fails the writes and syncs of the files that hold data. TAVOLA_TEST_EVERY_CALL=1 leaves out none. */

import { constants } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import pLimit from 'p-limit'
import { run } from '../../scripts/process.ts'
import { someCases } from '../helpers/cases.ts'
import { tempFolder } from '../helpers/temp.ts'

const { EIO, ENOSPC } = constants.errno

/** Each workload has its own process and folder, and often waits for syncs. */
const inTurn = pLimit(2)

/** Each fault has the kind of call, the errno, and whether the loss is late. */
const FAULTS = {
  'a sync fails and its bytes are gone at once': ['s', EIO, 0],
  'a sync fails and its bytes stay in the cache for a while': ['s', EIO, 1],
  'a write fails with EIO': ['w', EIO, 0],
  'a write fails with ENOSPC': ['w', ENOSPC, 0],
}

/** `strides` has the distance between the failed calls for each fault. Some of them must hit each of the `files`. */
const WORKLOADS = {
  life: { strides: [5, 3, 13, 17], files: [/checkpoint/, /MANIFEST/, /rows\/\d+\.log/, /\/log\//] },
  compaction: { strides: [5, 4, 5, 7], files: [/\.sst/, /\.blob/, /MANIFEST/, /release/] },
  copies: { strides: [5, 4, 5, 4], files: [/\.incoming/, /\.outgoing/] },
  conversion: { strides: [3, 4, 5, 7], files: [/\.converting/] },
  metadata: { strides: [3, 4, 13, 17], files: [/metadata\.db/] },
}

/** The commit chooses one fault for each workload. The suite `every-io-error` runs all of them. */
for (const [number, [workload, { strides, files }]] of Object.entries(WORKLOADS).entries())
  for (const [i, [title, [kind, ...error]]] of someCases([...Object.entries(FAULTS).entries()], 1, number))
    test(`${workload}: no acknowledged write is lost when ${title}`, t =>
      inTurn(async () => {
        if (process.env.TAVOLA_TEST_EVERY_CALL) t.timeout(1_800_000)
        const folder = await tempFolder(t)
        const sources = join(import.meta.dirname, 'io-errors')
        const library = join(folder, 'inject.so')
        t.like(await run('cc', ['-shared', '-fPIC', '-o', library, join(sources, 'inject.c')]), { code: 0 })
        const stride = process.env.TAVOLA_TEST_EVERY_CALL ? 1 : strides[i]!
        let failed = ''
        // Threads change the order of the calls, so a pass may miss a file. The next pass begins one call later.
        for (let first = 1; first <= stride && !files.every(file => file.test(failed)); first++) {
          const command = [join(sources, `${workload}.ts`), folder, ...[kind, stride, ...error, first].map(String)]
          const { code, stdout, stderr } = await run(process.execPath, command, { ...process.env, LD_PRELOAD: library })
          t.is(code, 0, stderr)
          failed += stdout
        }
        t.log(`${failed.trim().split('\n').length} calls failed`)
        for (const file of files) t.regex(failed, file)
      }))
