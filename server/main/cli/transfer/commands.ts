/** Lists the commands that move or repair data, or measure an endpoint. Each is defined in a file of this folder. */
import type { Command } from 'commander'
import { refuseMisplacedOptions } from '../options/settings.ts'
import { defineBench } from './bench.ts'
import { defineConvert } from './convert.ts'
import { defineCopy } from './copy.ts'
import type { ClientEnvironment } from './definition.ts'
import { defineDump, defineLoad } from './files.ts'
import { defineRevert } from './revert.ts'
import { defineUndelete } from './undelete.ts'

const COMMANDS = {
  copy: defineCopy,
  dump: defineDump,
  load: defineLoad,
  convert: defineConvert,
  bench: defineBench,
  revert: defineRevert,
  undelete: defineUndelete,
}

/** `run` resolves with the exit code. Errors: FatalError. */
export type TransferConfig = { role: 'transfer'; logLevel: string; run(): Promise<number> }

export function addTransferCommands(
  program: Command,
  environment: ClientEnvironment,
  accept: (config: TransferConfig) => void,
): void {
  for (const [name, define] of Object.entries(COMMANDS)) {
    const command = program.command(name)
    const run = define(command)
    command.action(() => {
      refuseMisplacedOptions(command)
      accept({ role: 'transfer', logLevel: 'warn', run: async () => (await run(environment)) ?? 0 })
    })
  }
}
