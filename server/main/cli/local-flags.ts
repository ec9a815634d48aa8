/** Translates the command line of DynamoDB Local, so that scripts and compose files keep their arguments. */
import type { Command } from 'commander'

/** A flag without `becomes`, or with a warning, is ignored. It has a warning if clients can notice that. */
type Flag = { becomes?: string; hasValue?: boolean; warning?(value: string | undefined): string | undefined }

const ANY_ORIGIN = 'pages on localhost are served, and other origins must be named'

const FLAGS = new Map<string, Flag>([
  ['port', { becomes: '--port', hasValue: true }],
  ['dbPath', { becomes: '--data-dir', hasValue: true }],
  ['inMemory', { becomes: '--in-memory=yes' }],
  ['help', { becomes: '--help' }],
  ['version', { becomes: '--version' }],
  ['sharedDb', {}],
  ['disableTelemetry', {}],
  ['optimizeDbBeforeStartup', {}],
  ['jar', { hasValue: true }],
  ['delayTransientStatuses', { warning: () => '--index-lag-ms delays global indexes instead' }],
  ['cors', { becomes: '--cors', hasValue: true, warning: origins => (origins === '*' ? ANY_ORIGIN : undefined) }],
])

/** The image of DynamoDB Local passes its command to `java`, so compose files also have options of the JVM. */
const JAVA_OPTION = /^-(D[\w.]+=|Xm[sx]\d|XX:)/

/** `args` are the arguments after the program. Those of subcommands are returned as they are. */
export function translateLocalFlags(program: Command, args: string[]): string[] {
  if (!args[0]?.startsWith('-')) return args
  const rest = [...args]
  const translated: string[] = []
  for (let argument = rest.shift(); argument !== undefined; argument = rest.shift()) {
    const [, name = '', inline] = /^--?(\w+)(?:=(.*))?$/s.exec(argument) ?? []
    const flag = FLAGS.get(name)
    const own = program.options.find(option => option.long === argument)
    if (own || !flag || (inline !== undefined && !flag.hasValue)) {
      if (!JAVA_OPTION.test(argument)) translated.push(argument, ...(own?.required ? rest.splice(0, 1) : []))
      continue
    }
    const value = flag.hasValue ? (inline ?? rest.shift()) : undefined
    if (flag.hasValue && value === undefined) program.error(`error: ${argument} needs a value`)
    const warning = flag.warning?.(value)
    if (warning) console.error(`tavola: -${name} has no effect; ${warning}.`)
    else if (flag.becomes) translated.push(value === undefined ? flag.becomes : `${flag.becomes}=${value}`)
  }
  return translated
}
