/** The fault campaign accepts an alarm of slowness only if something was slow. */
import { once } from 'node:events'
import { appendFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { ProblemReason } from '../../../server/cluster/state/problems/reasons.ts'
import { Administrator } from '../../campaigns/faults/administrator.ts'
import type { Diagnosis } from '../../campaigns/faults/fault.ts'
import { BUGS } from '../../campaigns/faults/planted.ts'
import { type Cause, Evidence, SLOWNESS } from '../../campaigns/faults/slowness.ts'
import { tempFolder } from '../../helpers/temp.ts'

const FALSE_ALARM = { message: /false alarms, such as .*although nothing was slow/ }

type Fault = { shown?: ProblemReason; logged?: ProblemReason; diagnosis?: Diagnosis; evidence?: Evidence }

/** Plays a fault whose causes are reported correctly, besides an alarm in the status or in a log. */
async function play(t: ExecutionContext, fault: Fault): Promise<void> {
  const { shown, logged, diagnosis = { causes: [] }, evidence = new Evidence() } = fault
  let reasons = [...diagnosis.causes, ...(shown ? [shown] : [])]
  const server = createServer((request, response) => {
    const findings = reasons.map(reason => ({ reason, what: reason, level: 'risk' }))
    const metrics = reasons.map(reason => `\ntavola_problems{reason="${reason}"} 1`).join('')
    response.end(request.url === '/metrics' ? metrics : JSON.stringify({ diagnosis: { findings } }))
  }).listen(0, '127.0.0.1')
  t.teardown(() => void server.close().closeAllConnections())
  await once(server, 'listening')
  const folder = await tempFolder(t)
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const administrator = new Administrator([endpoint], folder, diagnosis, evidence)
  await administrator.diagnosed()
  const line = { level: 40, time: Date.now(), reason: logged, msg: 'the disk is slow' }
  if (logged) await appendFile(join(folder, 'storage-1.log'), `${JSON.stringify(line)}\n`)
  reasons = []
  await administrator.conclude()
}

function slow(cause: Cause, { ms = 5000, agoMs = 0 } = {}): Evidence {
  const evidence = new Evidence()
  evidence.add(cause, Date.now() - agoMs - ms, Date.now() - agoMs)
  return evidence
}

for (const reason of SLOWNESS)
  test(`${reason} fails the campaign unless the machine was slow`, async t => {
    for (const alarm of [{ shown: reason }, { logged: reason }]) {
      await t.throwsAsync(play(t, alarm), FALSE_ALARM)
      await t.throwsAsync(play(t, { ...alarm, diagnosis: { causes: [], isDamage: true } }), FALSE_ALARM)
      await t.throwsAsync(play(t, { ...alarm, evidence: slow('cpu', { ms: 500 }) }), FALSE_ALARM)
      await t.throwsAsync(play(t, { ...alarm, evidence: slow('cpu', { agoMs: 200_000 }) }), FALSE_ALARM)
      await t.notThrowsAsync(play(t, { ...alarm, evidence: slow('cpu') }))
      await t.notThrowsAsync(play(t, { ...alarm, evidence: slow('disk') }))
    }
    await t.notThrowsAsync(play(t, { logged: reason, diagnosis: { causes: [reason] } }))
  })

test('a frozen process or a disturbed log explains only the alarms that it can cause', async t => {
  await t.notThrowsAsync(play(t, { shown: 'ProcessStarved', evidence: slow('suspension') }))
  await t.throwsAsync(play(t, { shown: 'FileSyncSlow', evidence: slow('suspension') }), FALSE_ALARM)
  await t.notThrowsAsync(play(t, { shown: 'LogSyncSlow', evidence: slow('log') }))
  await t.throwsAsync(play(t, { shown: 'ProcessStarved', evidence: slow('log') }), FALSE_ALARM)
})

test('only a broken chain shows that the fence is missing', async t => {
  const folder = await tempFolder(t)
  const administrator = new Administrator([], folder, { causes: [] }, new Evidence())
  const isCaughtAfter = async (type: string) => {
    await appendFile(join(folder, 'storage-1.log'), `${JSON.stringify({ level: 50, err: { type } })}\n`)
    const wrong = `The log of a partition is lost; logged errors: ${administrator.loggedErrors().join(', ')}`
    return BUGS['no-fence']!.caughtBy.test(wrong)
  }
  t.false(await isCaughtAfter('LogLost'))
  t.true(await isCaughtAfter('BrokenChain'))
})
