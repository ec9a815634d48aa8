/** Carries the settings of the source over to the target. A setting that the target already has is never replaced. */

import type { Side } from '../item-reader.ts'
import { type CreateTableInput, createInputOf } from '../table-definition.ts'
import {
  applySettings,
  foreignPolicyNote,
  readSettings,
  SETTING_NAMES,
  type SettingName,
  type TableSettings,
} from '../table-settings.ts'
import type { Context, Pair } from './context.ts'
import { withoutDenial } from './denial-statement.ts'
import type { CopyOptions } from './options.ts'

/** These wait until the copy is complete, because they could delete its items or deny its writes. */
export const LAST_SETTINGS: SettingName[] = ['timeToLive', 'policy']

export function wantedSettings({ without = [] }: CopyOptions): SettingName[] {
  return SETTING_NAMES.filter(name => !without.includes(name === 'timeToLive' ? 'ttl' : name))
}

/** Returns the request that creates the target. Its stream is enabled later. */
export function targetInput({ table }: Side, TableName: string, { without = [] }: CopyOptions): CreateTableInput {
  const input = { ...createInputOf(table), TableName, StreamSpecification: undefined }
  return without.includes('protection') ? { ...input, DeletionProtectionEnabled: undefined } : input
}

/** The policy is returned without the statement that a switch has added. */
export async function readOwnSettings({ endpoint, table }: Side, names: SettingName[]) {
  const { settings, problems } = await readSettings(endpoint, table, names)
  const { policy, ...others } = settings
  const document = policy && withoutDenial(policy.document)
  const own: TableSettings = document === undefined ? others : { ...others, policy: { ...policy, document } }
  return { settings: own, problems }
}

/** Reports each setting that could not be carried over, and resolves with whether all were. */
export async function copySettings(context: Context, { source, target }: Pair, names: SettingName[]): Promise<boolean> {
  const { settings, problems } = await readOwnSettings(source, names)
  for (const name of Object.keys(settings) as SettingName[]) {
    const present = await readSettings(target.endpoint, target.table, [name])
    problems.push(...present.problems)
    if (present.problems.length > 0 || present.settings[name] !== undefined) delete settings[name]
  }
  const foreign = context.options.withPolicy ? undefined : foreignPolicyNote(settings, target.table)
  if (foreign) {
    delete settings.policy
    context.say(`${source.table.TableName}: ${foreign}`)
  }
  problems.push(...(await applySettings(target.endpoint, target.table, settings)))
  for (const problem of problems) context.say(`${source.table.TableName}: ${problem}`)
  return problems.length === 0
}
