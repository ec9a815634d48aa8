/**
 * `npm run campaign -- slow-disk [--only put,frozen] [--main OTHER/bin/tavola.js]` measures how long the request thread
 * waits for a throttled or frozen disk image. It takes two minutes, and needs root and the cgroup v1 blkio controller.
 */
import { randomBytes } from 'node:crypto'
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { type LaunchedTavola, launchTavola } from '../../scripts/harness/process.ts'
import { until } from '../../scripts/harness/wait.ts'
import { isSupported, SlowDevice } from './slow-disk/device.ts'
import { type Call, callerOf, fill, getItem, putItem, WORKLOADS, type Workload } from './slow-disk/workloads.ts'

const READS_PER_SECOND = 100
const RUN_MS = 5000
const CLIENTS = 4
const FREEZES = 5
const LIMIT_MS = 10 * 60_000
/**
 * A throttled scenario fails if the request thread has read this share of the process's bytes. The counters cover all
 * devices, so they include pages of the program that the system has evicted.
 */
const MAX_SHARE = 0.05

const { values } = parseArgs({ options: { only: { type: 'string' }, main: { type: 'string' } } })
if (!isSupported) throw new Error('This campaign needs root and the cgroup v1 controller /sys/fs/cgroup/blkio.')
const folder = await mkdtemp(join(tmpdir(), 'tavola-slow-disk-'))
const device = new SlowDevice(folder)
const [data, template] = [join(device.folder, 'data'), join(folder, 'template')]
let server!: LaunchedTavola
let isInterrupted = false

/** Killing the server makes the running scenario fail, after which the disk is removed. */
function interrupt(): void {
  isInterrupted = true
  void server?.kill('SIGKILL')
}

async function start(...args: string[]): Promise<Call> {
  if (isInterrupted) throw new Error('The campaign was interrupted.')
  const env = { NODE_OPTIONS: `--import=${import.meta.resolve('./slow-disk/delay.ts')}` }
  server = launchTavola(['--data-dir', data, ...args], { env, main: values.main })
  return callerOf(await server.ready)
}

/** Returns the longest event-loop delay since the last call, in milliseconds. */
async function longestDelay(): Promise<number> {
  const { length } = server.stdout()
  process.kill(server.pid, 'SIGUSR2')
  const [, delay] = await until(() => {
    if (isInterrupted) throw new Error('The campaign was interrupted.')
    return /longest delay (\d+)/.exec(server.stdout().slice(length))
  }, LIMIT_MS)
  return Number(delay)
}

/** Returns the KiB that the request thread and the whole process have read from devices. */
async function deviceReads(): Promise<{ own: number; all: number }> {
  const read = async (file: string) =>
    Number(/read_bytes: (\d+)/.exec(await readFile(`/proc/${server.pid}/${file}`, 'utf8'))![1]) / 1024
  return { own: await read(`task/${server.pid}/io`), all: await read('io') }
}

/** Repeats `step` until `period` ends, and returns the number of answers. */
async function repeat(step: () => Promise<unknown>, period: Promise<unknown>): Promise<number> {
  let [answers, isOver] = [0, false]
  const client = async () => {
    for (; !isOver; answers++) await step()
  }
  await Promise.all([period.finally(() => (isOver = true)), ...Array.from({ length: CLIENTS }, client)])
  return answers
}

async function report(before = { own: 0, all: 0 }): Promise<string> {
  const [delay, after] = [await longestDelay(), await deviceReads()]
  const [own, all] = [after.own - before.own, after.all - before.all]
  const hasFailed = own >= MAX_SHARE * all
  if (hasFailed) process.exitCode = 1
  return `${hasFailed ? 'FAILED: ' : ''}longest delay ${delay} ms, the request thread read ${own} of ${all} KiB`
}

async function throttled({ start: begin, step }: Workload, ...args: string[]): Promise<string> {
  await device.remount()
  const call = await start(...args)
  device.throttle(server.pid, READS_PER_SECOND)
  await longestDelay()
  const before = await deviceReads()
  await begin?.(call)
  const answers = await (step ? repeat(() => step(call), sleep(RUN_MS)) : sleep(RUN_MS))
  return `${await report(before)}${step ? `, ${answers} answers` : ''}`
}

async function encryption(): Promise<string> {
  await writeFile(join(folder, 'key'), randomBytes(32).toString('base64'))
  const untilReading = async () => {
    const { all } = await deviceReads()
    await until(async () => (await deviceReads()).all !== all)
  }
  return throttled({ start: untilReading }, '--encryption-key-file', join(folder, 'key'))
}

/** Puts back the files from before some writes, as a power cut would. The delay includes loading the program. */
async function replay(): Promise<string> {
  const call = await start()
  for (let n = 0; n < 200; n++) await putItem(call)
  await server.kill('SIGKILL')
  await restore('partitions')
  await device.remount()
  const starting = start()
  device.throttle(server.pid, READS_PER_SECOND)
  await getItem(await starting)
  return report()
}

/** A freeze that begins during a commit still blocks the thread, so the scenario fails only if most of them do. */
async function frozen(): Promise<string> {
  const call = await start()
  const load = (period: Promise<unknown>) =>
    Promise.all([getItem, putItem].map(step => repeat(() => step(call), period)))
  await load(sleep(1000))
  await longestDelay()
  const delays: number[] = []
  for (let round = 0; round < FREEZES; round++) {
    await load(sleep(500).then(() => device.freeze(2)))
    delays.push(await longestDelay())
  }
  const hasFailed = delays.filter(ms => ms > 1000).length > FREEZES / 2
  if (hasFailed) process.exitCode = 1
  return `${hasFailed ? 'FAILED: ' : ''}longest delays in freezes of 2 s: ${delays.join(', ')} ms`
}

async function restore(part: string): Promise<void> {
  await rm(join(data, part), { recursive: true })
  await cp(join(template, part), join(data, part), { recursive: true })
}

process.on('SIGINT', interrupt).on('SIGTERM', interrupt)
setTimeout(interrupt, LIMIT_MS).unref()
try {
  await fill(await start())
  await server.kill()
  await cp(data, template, { recursive: true })
  const scenarios = Object.entries(WORKLOADS).map(([name, workload]) => [name, () => throttled(workload)] as const)
  for (const [name, run] of [...scenarios, ...Object.entries({ encryption, replay, frozen })]) {
    if (values.only && !values.only.split(',').includes(name)) continue
    await restore('.')
    console.log(`${name.padEnd(15)}${await run()}`)
    await server.kill('SIGKILL')
  }
} finally {
  await server?.kill('SIGKILL')
  await device.remove()
  await rm(folder, { recursive: true })
}
