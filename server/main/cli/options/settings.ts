/** Reads the options of a command that also takes them from a file. */
import { type Command, Help, type Option } from 'commander'
import { readConfigFile } from '../config-file.ts'
import { addOptions, type Declared, type Values } from './declaration.ts'

/**
 * Adds the options, and returns a function that reads them. That function exits if a `required` option is missing, if
 * --log jetstream lacks --nats, or if only some of the TLS files are given.
 */
export function addSettings<Options extends Declared, Key extends Options['key'] = never>(
  command: Command,
  options: Options[],
  required: Key[] = [],
) {
  addOptions(command, options)
  command
    .addHelpText('after', '\nEach option is also an environment variable, such as TAVOLA_PORT or TAVOLA_DATA_DIR.')
    .configureHelp({ optionDescription })
    .allowExcessArguments(false)
  return () => {
    refuseMisplacedOptions(command)
    const given = command.opts<Partial<Record<string, string>>>()
    if (given.config !== undefined) readConfigFile(command, given.config)
    const { log, tlsCa: ca, tlsCert: certificate, tlsKey: key } = given
    const missing = [...required, ...(log === 'jetstream' ? ['nats'] : [])].filter(name => !Object.hasOwn(given, name))
    if (missing.length > 0) command.error(`error: ${missing.map(name => `--${name}`).join(' and ')} must be given`)
    const tls = ca && certificate && key ? { ca, certificate, key } : undefined
    if (!tls && (ca || certificate || key))
      command.error('error: --tls-ca, --tls-cert and --tls-key must be given together')
    return { ...command.opts<Values<Options, Key>>(), tls }
  }
}

/** The main command has options with the same names and would silently consume them. */
export function refuseMisplacedOptions(command: Command): void {
  const { parent } = command
  const misplaced = parent?.options.find(option => parent.getOptionValueSource(option.attributeName()) === 'cli')
  if (misplaced) command.error(`error: --${misplaced.name()} must come after ${command.name()}`)
}

/** Commander omits a default that has a description but no value. */
function optionDescription(described: Option): string {
  const value = described.defaultValue ?? described.defaultValueDescription
  return new Help().optionDescription(Object.create(described, { defaultValue: { value } }))
}
