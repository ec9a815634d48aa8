/** A table splits on a file system that has no hard links. */
import { constants } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { run } from '../../scripts/process.ts'
import { tempFolder } from '../helpers/temp.ts'

for (const name of ['ENOTSUP', 'EPERM'] as const)
  test.serial(`the files are copied if links fail with ${name}`, async t => {
    const folder = await tempFolder(t)
    const library = join(folder, 'no-links.so')
    t.like(await run('cc', ['-shared', '-fPIC', '-o', library, join(import.meta.dirname, 'no-links.c')]), { code: 0 })
    const environment = { ...process.env, LD_PRELOAD: library, LINK_ERRNO: String(constants.errno[name]) }
    const { code, stdout, stderr } = await run(
      process.execPath,
      [join(import.meta.dirname, 'no-links.ts')],
      environment,
    )
    t.is(code, 0, stderr)
    t.deepEqual(JSON.parse(stdout), { hasHardLinks: false, items: 200, warnings: [] })
  })
