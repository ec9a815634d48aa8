/** Starts and stops the contestants, and measures their start time and memory. */
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { Contestant } from './contestant.ts'
import { obtain, PEER_NAMES } from './peers.ts'
import { drop, endServer, freePort, makeFolder, residentMb, type Server, startServer } from './process.ts'
import { median } from './statistics.ts'

export type Running = Contestant & Server & { folder: string; startMs: number }

export type Memory = Record<string, number | undefined>

const path = (file: string) => fileURLToPath(new URL(file, import.meta.url))

export const FLOOR: Contestant = {
  name: 'floor',
  version: process.version,
  fills: false,
  command: port => [process.execPath, path('./floor.ts'), String(port)],
}

export const TAVOLA: Contestant = tavola()

/** Tavola, with more arguments on its command line. */
export function tavola(args: string[] = [], checkout = path('..')): Contestant {
  const main = [process.execPath, resolve(checkout, 'bin/tavola.js')]
  return {
    name: 'tavola',
    version: 'this checkout',
    fills: true,
    command: (port, data) => [...main, '--port', String(port), '--data-dir', data, ...args],
  }
}

/** Returns Tavola with other flags or from another checkout. The report compares plain Tavola with each variant. */
export function variant(name: string, args: string[], checkout?: string): Contestant {
  return { ...tavola(args, checkout), name: `tavola-${name}`, version: checkout ? 'another checkout' : args.join(' ') }
}

const AUTHENTICATED: Contestant = {
  ...variant('auth', ['--credentials', path('./credentials.yaml')]),
  version: 'with --credentials',
}

export const NAMES = [FLOOR.name, TAVOLA.name, AUTHENTICATED.name, ...PEER_NAMES]

const SETTLE_MS = 3000

/** Returns the contestants that are available and reports the others. Errors: a name is unknown. */
export async function gather(names: string[], say: (line: string) => void): Promise<Contestant[]> {
  const unknown = names.filter(name => !NAMES.includes(name))
  if (unknown.length > 0) throw new Error(`no such contestant: ${unknown} (${NAMES})`)
  const contestants: Contestant[] = []
  for (const name of NAMES.filter(name => names.includes(name))) {
    const own = [FLOOR, TAVOLA, AUTHENTICATED].find(contestant => contestant.name === name)
    const contestant =
      own ?? (await obtain(name, say).catch((error: Error) => say(`without ${name}: ${error.message}`)))
    if (contestant) contestants.push(contestant)
  }
  return contestants
}

/** Starts it `times` times on empty folders, one after the other; the last one stays. `startMs` is the median. */
export async function launch(contestant: Contestant, times = 1, disk?: string): Promise<Running> {
  const starts: number[] = []
  for (;;) {
    const folder = await makeFolder(disk)
    const port = await freePort()
    const server = await startServer(port, contestant.command(port, folder), folder)
    starts.push(server.startMs)
    if (starts.length === times) return { ...contestant, ...server, folder, startMs: median(starts) }
    await endServer(server)
    await drop(folder)
  }
}

/** Waits for the servers to settle and returns their memory in MiB, by name. */
export async function idleMemory(running: Running[]): Promise<Memory> {
  await sleep(SETTLE_MS)
  return memory(running)
}

/** Returns the resident memory in MiB by name, if the system reports it. */
export function memory(running: Running[]): Memory {
  return Object.fromEntries(running.map(server => [server.name, residentMb(server.process.pid!)]))
}

/** Ends them all and removes their folders. */
export async function stopAll(running: Running[]): Promise<void> {
  await Promise.all(
    running.map(async server => {
      await endServer(server)
      await drop(server.folder)
    }),
  )
}
