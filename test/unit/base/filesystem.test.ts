import { chmodSync, mkdirSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { makePrivateFolder, systemFiles } from '../../../server/base/files/filesystem.ts'
import { tempFolder } from '../../helpers/temp.ts'

test('the size of a folder follows growing, deleted and replaced files', async t => {
  const folder = await tempFolder(t)
  const write = (name: string, bytes: number, isOld = false) => {
    writeFileSync(join(folder, name), Buffer.alloc(bytes))
    if (isOld) utimesSync(join(folder, name), 1, 1)
  }
  for (const name of ['rows', 'copy']) mkdirSync(join(folder, name))
  const size = () => systemFiles.size(join(folder, 'rows'))
  write('rows/1.sst', 1000, true)
  write('rows/2.sst', 100)
  write('rows/3.log', 10, true)
  t.deepEqual([await size(), await size()], [1110, 1110])
  write('rows/2.sst', 200, true)
  write('rows/3.log', 20)
  t.is(await size(), 1220)
  rmSync(join(folder, 'rows/2.sst'))
  t.is(await size(), 1020)
  write('copy/1.sst', 5, true)
  rmSync(join(folder, 'rows'), { recursive: true })
  renameSync(join(folder, 'copy'), join(folder, 'rows'))
  t.is(await size(), 5)
})

test('a private folder leaves existing ones alone, and stays open to the group of a volume', async t => {
  const modesIn = async (mode: number) => {
    const parent = await tempFolder(t)
    chmodSync(parent, mode)
    for (const name of ['', 'a', 'a/b/c']) await makePrivateFolder(join(parent, name))
    // The umask decides whether a group may write.
    return ['', 'a', 'a/b/c'].map(name => (statSync(join(parent, name)).mode & 0o757).toString(8))
  }
  t.deepEqual(await modesIn(0o755), ['755', '700', '700'])
  t.deepEqual(await modesIn(0o1777), ['757', '700', '700'])
  t.deepEqual(await modesIn(0o2775), ['755', '750', '750'])
  const inImage = statSync(await tempFolder(t)).gid === 0 ? '750' : '700'
  t.deepEqual(await modesIn(0o775), ['755', inImage, inImage])
})
