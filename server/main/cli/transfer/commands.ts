/** Lists the commands that move data. Each is defined in a file of this folder. */
import type { Command } from 'commander'
import type { Credentials } from '../../../gateway/signing/sign.ts'
import { convertCommand } from './convert.ts'
import { copyCommand } from './copy.ts'
import type { TransferCommand } from './definition.ts'
import { dumpCommand, loadCommand } from './files.ts'

const COMMANDS: TransferCommand[] = [copyCommand, dumpCommand, loadCommand, convertCommand]

/** `run` resolves with the exit code. Errors: FatalError. */
export type TransferConfig = { role: 'transfer'; logLevel: string; run(): Promise<number> }

export function addTransferCommands(
  program: Command,
  credentials: Credentials,
  accept: (command: Command, config: TransferConfig) => void,
): void {
  for (const { name, define, run } of COMMANDS) {
    const command = program.command(name)
    define(command)
    command.action(() => {
      const invocation = { args: command.processedArgs, options: command.opts() as never, credentials }
      accept(command, { role: 'transfer', logLevel: 'warn', run: async () => (await run(invocation)) ?? 0 })
    })
  }
}
