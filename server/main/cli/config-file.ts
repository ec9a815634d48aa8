/** Reads options from a YAML or JSON file whose keys are the names of the flags. */
import { type Command, InvalidArgumentError, type Option } from 'commander'
import { readTextSync } from '../../base/files/text-file.ts'
import { isMapping, parseYaml, Unquoted } from '../../base/files/yaml.ts'
import { flag } from './options/parsers.ts'

/** One file can serve all commands of a cluster. A command skips those of these keys that are not its options. */
const CLUSTER_KEYS = ['etcd', 'region', 'zone', 'lease-seconds', 'leaseSeconds']

/**
 * Sets the options that no flag or environment variable has set. It prints an error and exits if the file is invalid.
 */
export function readConfigFile(command: Command, path: string): void {
  const given = new Map<Option, unknown>()
  for (const [key, value] of Object.entries(parsed(command, path))) {
    const option = optionOf(command, path, key)
    if (!option) continue
    const name = option.attributeName()
    const source = command.getOptionValueSource(name)
    // A key without a value, such as `zone:`, is ignored.
    if (source === 'cli' || source === 'env' || value === null) continue
    const setting = read(command, path, option, value)
    if (given.has(option) && JSON.stringify(given.get(option)) !== JSON.stringify(setting))
      command.error(`error: ${path} gives different values for ${option.name()} and ${name}; remove one`)
    given.set(option, setting)
    command.setOptionValueWithSource(name, setting, 'config')
  }
}

function parsed(command: Command, path: string): Record<string, unknown> {
  let settings: unknown
  try {
    settings = parseYaml(readTextSync(path)) ?? {}
  } catch (error) {
    command.error(`error: ${path} cannot be read: ${(error as Error).message}.`)
  }
  if (isMapping(settings)) return settings
  return command.error(`error: ${path} must contain options and their values, such as "port: 8000"`)
}

function optionOf(command: Command, path: string, key: string): Option | undefined {
  const folded = (name: string) => name.toLowerCase().replace(/[\s_-]|^tavola_/g, '')
  const settings = command.options.filter(option => !['config', 'help-all'].includes(option.name()))
  const option = settings.find(option => folded(option.name()) === folded(key))
  if (!option && command.parent && CLUSTER_KEYS.includes(key)) return undefined
  if (!option) return command.error(`error: ${path} says ${key}, and there is no such option`)
  if (key === option.name() || key === option.attributeName()) return option
  return command.error(`error: ${path} says ${JSON.stringify(key)}, which must be spelled ${option.name()}`)
}

function read(command: Command, path: string, option: Option, value: unknown): unknown {
  const parts: unknown[] = [value].flat()
  if (!parts.every(part => typeof part === 'string' || part instanceof Unquoted))
    return command.error(`error: ${path} has a nested value for ${option.name()}; give a text or a list of texts`)
  const written = parts.map(part => (part instanceof Unquoted ? part.text : part)).join()
  const text = parts.map(part => (part instanceof Unquoted ? String(part.value) : part)).join()
  try {
    const setting = parse(option, text)
    if (typeof setting === 'number' && value instanceof Unquoted && value.mayBeGrouped)
      throw new InvalidArgumentError('Write the number without separators.')
    // YAML's spellings of numbers and booleans are fine for options of those types, but `007` is not the name `7`.
    if (text === written || typeof setting === 'number' || typeof setting === 'boolean') return setting
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error
    command.error(`error: ${path} says ${option.name()}: ${written}, which is invalid. ${error.message}`)
  }
  return command.error(
    `error: ${path} has a value for ${option.name()} that YAML would change, as it changes 007 to 7. Put it in quotes.`,
  )
}

function parse(option: Option, text: string): unknown {
  if (option.isBoolean()) return flag(text)
  return option.parseArg ? option.parseArg(text, undefined as never) : text
}
