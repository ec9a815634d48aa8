/** The logger of the command, which writes JSON lines. */
import { createRequire } from 'node:module'
import type Pino from 'pino'
import type { Logger } from '../../base/logger.ts'

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent']

const STDERR = 2
const MAX_UNWRITTEN_BYTES = 1024 * 1024

export function createLogger(level: string, fd = STDERR): Logger {
  const pino = createRequire(import.meta.url)('pino') as typeof Pino
  // The output may be a file on a full disk. Lines are lost then, but the process continues.
  const output = pino.destination({ fd, sync: true, maxLength: MAX_UNWRITTEN_BYTES }).on('error', () => {})
  return pino({ level, base: { pid: process.pid } }, output)
}

/** Logs the warnings and uncaught errors that Node.js would print as plain text. */
export function logProcessEvents(logger: Logger): void {
  process.removeAllListeners('warning')
  process.on('warning', warning => logger.warn({ err: warning }, 'Node.js issued a warning'))
  process.on('uncaughtException', error => {
    createLogger('error').error({ err: error }, 'stopping after an unexpected error')
    process.exit(1)
  })
}
