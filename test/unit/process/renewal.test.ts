import { copyFile, readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { readTls } from '../../../server/main/adapters/cluster-adapters.ts'
import { issue } from '../../helpers/certificates.ts'
import { tempFolder } from '../../helpers/temp.ts'

test('changed certificates are reloaded once they match their key', async t => {
  const folder = await tempFolder(t)
  const [files, renewed] = [await issue(folder, 'before'), await issue(folder, 'after')]
  const tls = (await readTls(files, silent, 5))!
  const { certificate, key } = tls
  await copyFile(renewed.key, files.key)
  await sleep(50)
  t.deepEqual([tls.certificate, tls.key], [certificate, key])
  await copyFile(renewed.certificate, files.certificate)
  await until(() => tls.certificate !== certificate)
  t.deepEqual([tls.certificate, tls.key], [await readFile(renewed.certificate), await readFile(renewed.key)])
})
