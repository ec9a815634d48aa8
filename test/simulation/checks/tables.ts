/** Checks that created tables exist and that deleted ones leave nothing behind. */

import { holdersOf, madeKey, parsePartition } from '../../../server/cluster/state/records.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import type { History } from '../history.ts'
import type { World } from '../world.ts'
import type { CheckContext } from './checks.ts'

export function checkTables(world: World, { sides }: History, { ask, wait }: CheckContext): void {
  const names: string[] = ask('ListTables', {}).TableNames
  for (const [name, { exists }] of sides)
    if (exists !== undefined && names.includes(name) !== exists)
      throw new Error(`${name} ${exists ? 'is not there' : 'is there'}`)
  const partitions = () => new Set(world.metadata.list(PARTITIONS).map(({ key }) => key.slice(PARTITIONS.length)))
  wait('the logs of deleted tables are gone', () => {
    const known = partitions()
    return [...world.logs.logs.keys()].every(name => known.has(name.split('_')[0]!))
  })
  wait('files are only where they should be', () => {
    const records = world.metadata.list(PARTITIONS).map(({ value }) => parsePartition(value))
    const known = (node: string) =>
      new Set(records.flatMap(record => (holdersOf(record).includes(node) ? record.id : [])))
    // Recovery keeps the files of moves that it has cancelled, by removing their marks.
    const isKept = (node: string, id: string) =>
      world.options.disaster && !world.metadata.entries.has(madeKey(id, node))
    const belongs = (node: string, id: string) => known(node).has(id) || isKept(node, id)
    return [...world.nodes.keys()].every(node =>
      world
        .disk(node)
        .partitions()
        .every(id => belongs(node, id)),
    )
  })
}
