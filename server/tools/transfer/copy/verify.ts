/** Lists the keys that differ between two tables, while the source may be written and a copy may be following it. */
import type { Item } from '../../../data/model/item.ts'
import { ABSENT } from '../digest.ts'
import { keyText } from '../item-key.ts'
import { formatCount } from '../progress.ts'
import { compareTables, newComparison, readDigests } from './compare.ts'
import type { Context, Pair } from './context.ts'

/** The copy that follows the source, if it runs in this process. */
export type Follower = { catchUp(): Promise<void>; isPending(key: Item): boolean }

type Suspect = { key: Item; digests?: string; sightings: number }

const MAX_SUSPECTS = 20_000
/** A key differs when this many reads in a row give the same two different items. */
const SIGHTINGS = 3
const MAX_READS = 6

/** Prints the keys that differ and a summary. Resolves with whether the tables are equal. */
export async function verifyTables(context: Context, pair: Pair, follower?: Follower): Promise<boolean> {
  const { TableName, KeySchema } = pair.source.table
  let differing = 0
  let changing = 0

  async function examine(keys: Item[]): Promise<void> {
    const suspects = new Map<string, Suspect>(keys.map(key => [keyText(KeySchema, key), { key, sightings: 0 }]))
    for (let reads = 0; reads < MAX_READS && suspects.size > 0; reads++) {
      if (reads > 0) await context.pause(context.timing.settleMs)
      await follower?.catchUp()
      const remaining = [...suspects.values()].map(({ key }) => key)
      const sources = await readDigests(context, pair, pair.source, remaining)
      const targets = await readDigests(context, pair, pair.target, remaining)
      for (const [id, suspect] of suspects) {
        const source = sources.get(id)!
        const target = targets.get(id)!
        const digests = `${source} ${target}`
        suspect.sightings = digests === suspect.digests && !follower?.isPending(suspect.key) ? suspect.sightings + 1 : 1
        suspect.digests = digests
        if (source !== target && suspect.sightings < SIGHTINGS) continue
        suspects.delete(id)
        if (source === target) continue
        differing++
        const kind = target === ABSENT ? 'only-in-source' : source === ABSENT ? 'only-in-target' : 'different'
        context.print(`${TableName}\t${kind}\t${JSON.stringify(suspect.key)}`)
      }
    }
    changing += suspects.size
  }

  let found: Item[] = []
  const count = await compareTables(context, pair, newComparison(context.options.segments), async keys => {
    found = found.concat(keys)
    if (found.length >= MAX_SUSPECTS) await examine(found.splice(0))
  })
  await examine(found)
  const verdict = differing > 0 ? `found ${formatCount(differing, 'difference')}` : 'found no difference'
  context.say(`${TableName}: Compared ${formatCount(count, 'item')} and ${verdict}.`)
  if (changing > 0) context.say(`${TableName}: ${formatCount(changing, 'key')} changed too often to be compared.`)
  // A follower in this process copies those keys again. Without one, nothing says that they will ever be equal.
  return differing === 0 && (changing === 0 || follower !== undefined)
}
