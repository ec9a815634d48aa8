/** A child process as the main process sees it, and the main process as a child sees it. */

import type { ChildProcess } from 'node:child_process'
import { findPackageJSON } from 'node:module'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { Periodic } from '../../base/async/periodic.ts'
import { Shutdown } from '../../base/async/shutdown.ts'
import { systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Logger } from '../../base/logger.ts'
import { Channel } from '../../base/threads/channel.ts'
import { type ConnectionLimits, LIMITS } from '../../cluster/rpc/limits.ts'
import { DynamoError } from '../../data/model/errors.ts'
import { MetadataFull, MetadataLost, MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import { ObjectMissing } from '../../ports/objects/objects.ts'
import type { ChannelToChild, ChannelToMain, ChildRole, LogLevel } from './protocol.ts'

/** The pipe cannot be opened again, and it closes when a process ends. Silence is therefore no reason to give it up. */
export const PIPE_LIMITS: ConnectionLimits = { ...LIMITS, callMs: 60_000, deadMs: Number.POSITIVE_INFINITY }

const errorClasses = [DynamoError, MetadataFull, MetadataLost, MetadataUnavailable, ObjectMissing]
const PIPE_FD = 4
const LOG_LEVELS: LogLevel[] = ['debug', 'info', 'warn', 'error']
const PING_MS = 1000
/** Pings are counted instead of time, so that a machine that wakes from sleep keeps its processes. */
const MAX_UNANSWERED_PINGS = 30

export class Child {
  /** The IPC channel of Node.js is an unnamed socket pair, so no other process can connect to it. */
  readonly channel: ChannelToChild
  /** A second unnamed socket pair, which carries the RPC frames for partitions. */
  readonly pipe: Socket
  /** Resolves when the child serves. Errors: FatalError, if it ends before that. */
  readonly ready: Promise<void>
  /** Resolves with a description of how the child ended. */
  readonly ended: Promise<string>
  readonly #process: ChildProcess

  /** The child receives a copy of `options` without the logger and without functions. Errors: those of the system. */
  constructor(role: ChildRole, { logger, ...options }: { logger: Logger }) {
    const child = startProcess()
    this.#process = child
    this.channel = new Channel(child, { errorClasses })
    this.pipe = (child.stdio[PIPE_FD] as Socket).on('error', () => this.kill())
    child
      .stderr!.setEncoding('utf8')
      .on('data', text => logger.error({ child: child.pid, text }, 'a child process printed an error'))
    this.ended = new Promise(resolve => child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`)))
    const ready = Promise.withResolvers<void>()
    this.ready = ready.promise
    this.channel.offer({
      settings: () => ({
        role,
        options: Object.fromEntries(Object.entries(options).filter(([, value]) => typeof value !== 'function')),
        logLevels: LOG_LEVELS.filter(level => logger.isLevelEnabled(level)),
      }),
      ready: () => ready.resolve(),
      log: (level, fields, message) => logger[level]({ ...fields, child: child.pid }, message),
    })
    const watchdog = this.#startWatchdog(logger)
    void this.ended.then(how => {
      watchdog.stop()
      this.channel.close(new Error('the process has ended'))
      this.pipe.destroy()
      ready.reject(new FatalError(`A ${role} process ended during its start (${how}). The log has its errors.`))
    })
  }

  get pid(): number {
    return this.#process.pid!
  }

  kill(): Promise<unknown> {
    this.#process.kill('SIGKILL')
    return this.ended
  }

  #startWatchdog(logger: Logger): Periodic {
    let unanswered = 0
    const watchdog = new Periodic(systemClock, PING_MS, () => {
      // A failed ping counts as unanswered.
      this.channel.call('ping').then(
        () => (unanswered = 0),
        () => {},
      )
      if (++unanswered <= MAX_UNANSWERED_PINGS) return
      logger.error({ child: this.pid }, 'ending a child process that does not respond')
      void this.kill()
    })
    watchdog.start()
    return watchdog
  }
}

function startProcess(): ChildProcess {
  const program = join(findPackageJSON(import.meta.url)!, '../bin/child-process.js')
  const child = process.getBuiltinModule('node:child_process').fork(program, {
    // Memory settings apply to every process; flags such as --inspect do not.
    execArgv: process.execArgv.filter(flag => /^--(max|min)-.*=/.test(flag)),
    serialization: 'advanced',
    stdio: ['ignore', 'inherit', 'pipe', 'ipc', 'pipe'],
  })
  // A failed start is detected below, and any later failure by the exit or the watchdog.
  child.on('error', () => {})
  if (child.pid === undefined)
    throw new FatalError('Cannot start another process. Check the limits on processes and open files.')
  return child
}

export type MainProcess = {
  role: ChildRole
  options: { logger: Logger }
  channel: ChannelToMain
  pipe: Socket
  /** It runs when the main process stops this child. */
  shutdown: Shutdown
}

/** Without the main process, a child ends before its calls fail. Clients then see a lost connection, as with one process. */
function endAtOnce(): void {
  process.kill(process.pid, 'SIGKILL')
}

/** Runs in the child. Its log lines are written by the main process, so that lines of two processes never mix. */
export async function connectToMain(): Promise<MainProcess> {
  const channel: ChannelToMain = new Channel(process as unknown as ChildProcess, { errorClasses, onBroken: endAtOnce })
  const shutdown = new Shutdown()
  channel.offer({ ping() {}, stop: () => shutdown.run() })
  const { role, options, logLevels } = await channel.call('settings')
  const isLevelEnabled = (level: string) => logLevels.includes(level as LogLevel)
  const log = (level: LogLevel) => (fields: object, message: string) => {
    if (!isLevelEnabled(level)) return
    try {
      channel.notify('log', level, fields, message)
    } catch {
      channel.notify('log', level, { fields: process.getBuiltinModule('node:util').inspect(fields) }, message)
    }
  }
  const logger = { debug: log('debug'), info: log('info'), warn: log('warn'), error: log('error'), isLevelEnabled }
  const pipe = new Socket({ fd: PIPE_FD })
  for (const event of ['error', 'end', 'close']) pipe.once(event, endAtOnce)
  return { role, options: { ...options, logger }, channel, pipe, shutdown }
}
