/**
 * Makes merged settings fit together. Each region checks a change only against its own table, so two changes that were
 * made apart can exclude each other. The later one wins.
 *
 * Every correction is itself a setting. Regions that have corrected different states therefore still converge, and an
 * index that has lost does not return when its rival is deleted.
 */
import {
  isLaterSetting,
  type ReplicationGroup,
  settingOf,
  withOverruled,
  withSettings,
} from '../../data/model/replication-group.ts'
import type { GlobalTable } from '../../data/model/table.ts'
import { settingName } from '../dynamodb/global-tables/settings.ts'
import type { VectorIndexRequest } from '../dynamodb/tables/request.ts'
import { wantedIndex, wantedIndexNames } from './adopt-settings.ts'

/** What a setting needs to be true, such as the type of an attribute. */
type Needs = [subject: string, value: string][]

/** Returns the table itself if its group has no conflict. Errors: DynamoError if a setting is malformed. */
export function withoutConflicts(table: GlobalTable): GlobalTable {
  const group = withIndexCapacity(withoutLosers(table.group))
  return group === table.group ? table : { ...table, group }
}

function withoutLosers(group: ReplicationGroup): ReplicationGroup {
  const claims = wantedIndexNames(group).map(index => ({
    name: settingName('index', index),
    needs: needsOf(group, index),
  }))
  if (settingOf(group, 'billing') === 'PROVISIONED')
    claims.push({ name: 'billing', needs: [['billing', 'PROVISIONED']] })
  claims.sort((a, b) => (isLaterSetting(group.settings[a.name]!, group.settings[b.name]) ? -1 : 1))
  const granted = new Map<string, string>()
  let result = group
  for (const { name, needs } of claims) {
    const fits = needs.every(([subject, value]) => (granted.get(subject) ?? value) === value)
    if (fits) for (const [subject, value] of needs) granted.set(subject, value)
    else result = withOverruled(result, name, name === 'billing' ? 'PAY_PER_REQUEST' : null)
  }
  return result
}

/** The limits on the number of indexes are no needs: enforcing them here would delete an index that nothing contradicts. */
function needsOf(group: ReplicationGroup, index: string): Needs {
  const { attributes, vector } = wantedIndex(group, index)!
  const needs: Needs = attributes.map(({ AttributeName, AttributeType }) => [`type/${AttributeName}`, AttributeType])
  if (!vector) return needs
  const { VectorAttribute, Dimensions } = vector as VectorIndexRequest
  return [...needs, [`type/${VectorAttribute.AttributeName}`, `${Dimensions}`], ['billing', 'PAY_PER_REQUEST']]
}

/** An index that was added while another region left on-demand mode gets the capacity of its table. */
function withIndexCapacity(group: ReplicationGroup): ReplicationGroup {
  if (settingOf(group, 'billing') !== 'PROVISIONED') return group
  const values = wantedIndexNames(group)
    .filter(index => settingOf(group, settingName('write', index)) === undefined)
    .flatMap(index =>
      ['read', 'write', 'writeScaling'].map((kind): [string, unknown] => [
        settingName(kind, index),
        settingOf(group, kind),
      ]),
    )
    .filter(([name, value]) => value !== undefined && !Object.hasOwn(group.settings, name))
  // With the time 0, these defaults lose against any value that a user has set meanwhile.
  return withSettings(group, values, 0)
}
