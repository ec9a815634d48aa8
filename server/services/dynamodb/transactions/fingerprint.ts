/** Hashes a request to recognize retries with the same client token. The hashes are stored, so they must not change. */
import { createHash, hash } from 'node:crypto'
import type { TransactAction } from '../../../cluster/state/database.ts'
import type { Path, Update } from '../../../data/expression/bound.ts'
import { accountOf } from '../../../data/model/account.ts'
import { withSortedSets } from '../../../data/model/sets.ts'
import type { Slices } from '../items/slices.ts'

/** Returns the SHA-256 of a JSON value, independent of the order of object members. */
export function fingerprint(value: unknown): string {
  return hash('sha256', canonical(value), 'base64')
}

/** Returns the same hash as `fingerprint` for a list, and yields between large elements. */
export async function fingerprintInSlices(slices: Slices, list: unknown[]): Promise<string> {
  const texts = await slices.map(list, canonical, text => text.length)
  return hash('sha256', `[${texts.join()}]`, 'base64')
}

/**
 * Returns a hash of what the actions do. It does not depend on placeholders, on the spelling of expressions, statements
 * and numbers, on the order within sets, or on the order of an update's actions.
 */
export async function meaningOf(slices: Slices, actions: TransactAction[]): Promise<string> {
  const digest = createHash('sha256')
  const add = (action: TransactAction) => {
    const text = actionText(action)
    digest.update(text)
    return text.length
  }
  await slices.map(actions, add, length => length)
  return digest.digest('base64')
}

/** The row's key is left out, because it follows from the item or the key attributes. */
function actionText({ table, command }: TransactAction): string {
  const update = command.kind === 'update' && command.update ? sortedUpdate(command.update) : undefined
  return withSortedSets(canonical([accountOf(table), table.name, { ...command, key: undefined, update }]))
}

function sortedUpdate(update: Update): Update {
  const byPath = (a: { path: Path }, b: { path: Path }) => comparePaths(a.path, b.path)
  return {
    ...update,
    set: update.set.toSorted(byPath),
    remove: update.remove.toSorted(comparePaths),
    add: update.add.toSorted(byPath),
    delete: update.delete.toSorted(byPath),
  }
}

/** The paths of an update neither overlap nor conflict, so they differ in two names or in two indexes. */
function comparePaths(a: Path, b: Path): number {
  const at = a.findIndex((element, i) => element !== b[i])
  return a[at]! < b[at]! ? -1 : 1
}

/** Recursion is safe because validation has bounded the depth. */
function canonical(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null'
  let text = ''
  if (Array.isArray(value)) {
    for (const element of value) text += text === '' ? canonical(element) : `,${canonical(element)}`
    return `[${text}]`
  }
  const names = Object.keys(value)
  if (names.length > 1) names.sort()
  for (const name of names) {
    const member = (value as Record<string, unknown>)[name]
    if (member !== undefined) text += `${text === '' ? '' : ','}${JSON.stringify(name)}:${canonical(member)}`
  }
  return `{${text}}`
}
