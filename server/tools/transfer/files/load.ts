/** Loads files and folders into tables. Loading the same files again has the same result, so a failed load is repeated. */
import { FatalError } from '../../../base/fatal-error.ts'
import { AppliedChoices } from '../../../data/item-files/applied-choices.ts'
import { type Entry, FileProblem } from '../../../data/item-files/options.ts'
import { BatchWriter, type WriterOptions } from '../batch-writer.ts'
import { type Endpoint, hasCode } from '../endpoint.ts'
import { addIndexes } from '../late-indexes.ts'
import { formatCount, Meter, type Progress } from '../progress.ts'
import { applySettings, enableInsights, foreignPolicyNote } from '../table-settings.ts'
import { createTable, isEmpty } from '../tables.ts'
import { ExistingItems, type Placed, type Stored } from './existing-items.ts'
import { describeColumns } from './findings.ts'
import { type Counts, KeyTally } from './key-tally.ts'
import { flagName, type Input, inFile, type Part, type SourceOptions } from './source.ts'
import { findSources } from './sources.ts'
import { TableTypes } from './table-types.ts'
import { type Target, type TargetOptions, targetsOf } from './targets.ts'

export type LoadOptions = SourceOptions &
  TargetOptions &
  Pick<WriterOptions, 'concurrency' | 'limit'> & {
    /** Reads and checks everything, and changes nothing. */
    dryRun?: boolean
    /** Lets an item replace a different one with its key, in the table or earlier in the files. */
    overwrite?: boolean
    /** The resource policy of a dump is also applied in another account. */
    withPolicy?: boolean
    /** It gets the notes on the files and the results. `warn` gets what was skipped or assumed, in place of `say`. */
    progress?: Pick<Progress, 'say' | 'show'> & { warn?(sentence: string): void }
  }

/** `problems` has a sentence for each setting that the server refused. */
export type Loaded = Counts & { table: string; isNew: boolean; problems: string[] }

type Load = Target & { endpoint: Endpoint; types: TableTypes; choices: AppliedChoices }
type Warn = (sentence: string) => void

/** One pass over the files of a target. */
type Reading = {
  /** Only the first reading has it, and reports. */
  warn: Warn | undefined
  /** Whether the items are compared with those in the table. */
  compares: boolean
  /** It gets every entry. Errors: FileProblem. */
  check?(entry: Entry): void
  /** It gets the entries that change the table, in order. */
  writer?: BatchWriter
}

/** Files up to this total size are checked completely before anything is written. */
const CHECKED_FIRST_BYTES = 8 * 1024 * 1024

/** Each path is a file, a dump, an export or a folder with any of these. Errors: FatalError. */
export async function loadPaths(
  endpoint: Endpoint,
  paths: (string | Input)[],
  options: LoadOptions = {},
): Promise<Loaded[]> {
  const inputs = paths.map(path => (typeof path === 'string' ? { path } : path))
  const choices = new AppliedChoices(options, flagName)
  const { sources, warnings } = await findSources(inputs, { ...options, onUse: choices.onUse })
  const { progress } = options
  const warn = (sentence: string) => (progress?.warn ? progress.warn(sentence) : progress?.say(sentence))
  for (const warning of warnings) warn(warning)
  if (sources.length === 0)
    throw new FatalError(`There is nothing to load in ${inputs.map(({ path }) => path).join(', ')}.`)
  const found = await targetsOf(endpoint, sources, options)
  const targets = found.map(
    (target): Load => ({ ...target, endpoint, choices, types: new TableTypes(endpoint, target) }),
  )
  for (const target of targets) {
    for (const { path, notes = [] } of target.sources) for (const note of notes) warn(`${path}: ${note}`)
    for (const note of target.notes) warn(note)
  }

  const parts = partsOf(targets)
  for (const { path, verify } of parts) if (verify) await inFile(path, verify)

  const isDoubtful = parts.some(part => !part.isFromTable) || (!options.overwrite && targets.some(each => each.exists))
  const isCheckedFirst = options.dryRun || (isDoubtful && sizeOf(parts) <= CHECKED_FIRST_BYTES)
  const results: Loaded[] = []
  for (const target of isCheckedFirst ? targets : []) {
    // The checks load a part of the server, which a large load does without.
    const { checkTable, entryCheck } = await import('./checks.ts')
    checkTable(target, options.dryRun ?? false)
    const compares = target.exists && (await mustCompare(target, options))
    const counts = await read(target, options, { warn, compares, check: entryCheck(target) })
    if (options.dryRun) results.push(report(target, { ...counts, isNew: !target.exists, problems: [] }, options))
  }
  for (const target of options.dryRun ? [] : targets)
    results.push(report(target, await write(endpoint, target, options, isCheckedFirst ? undefined : warn), options))
  for (const sentence of choices.unused()) warn(sentence)
  return results
}

async function write(
  endpoint: Endpoint,
  target: Load,
  options: LoadOptions,
  warn: Warn | undefined,
): Promise<Omit<Loaded, 'table'>> {
  const { table, isNew } = await createdTable(endpoint, target)
  // A repeated load leaves the settings alone, so they are applied early. Only the policy could forbid the writes.
  const { policy: dumped, scaling, ...settings } = target.settings
  const foreign = isNew && !options.withPolicy ? foreignPolicyNote(target.settings, table) : undefined
  if (foreign) options.progress?.say(`${table.TableName}: ${foreign}`)
  const policy = foreign ? undefined : dumped
  // Auto scaling may refer to a late index.
  const { lateIndexes } = target
  const early = lateIndexes ? settings : { ...settings, scaling }
  const late = lateIndexes ? { scaling, policy } : { policy }
  const problems = isNew ? await applySettings(endpoint, table, early) : []
  if (isNew && target.hasInsights) problems.push(...(await enableInsights(endpoint, table.TableName)))
  let written = 0
  const { concurrency, limit } = options
  const writer = new BatchWriter(endpoint, { table: target.table, concurrency, limit, onWritten: n => (written += n) })
  try {
    const compares = !isNew && (await mustCompare(target, options))
    // An invalid key would fail a whole request for existing items, without a line.
    const check = compares ? (await import('./checks.ts')).entryCheck(target) : undefined
    const counts = await read(target, options, { warn, compares, check, writer })
    await writer.flush()
    if (isNew && lateIndexes) {
      options.progress?.say(
        `${table.TableName}: Building the indexes that leave out some items: ${lateIndexes.join(', ')}.`,
      )
      await addIndexes(endpoint, target.finalTable, lateIndexes)
    }
    if (isNew) problems.push(...(await applySettings(endpoint, table, late)))
    return { ...counts, isNew, problems }
  } catch (cause) {
    // This only waits for the writes in flight, so that the count below is right.
    await writer.flush().catch(() => {})
    if (!(cause instanceof FatalError)) throw cause
    const state = `The load stopped after ${formatCount(written, 'write')} to ${table.TableName}. It is safe to repeat.`
    const left = isNew && policy ? ' The resource policy was not applied.' : ''
    const indexes = isNew && lateIndexes ? ` Delete the table first, or it may lack ${lateIndexes.join(', ')}.` : ''
    throw new FatalError(`${cause.message}\n${state}${indexes}${left}`, { cause })
  }
}

async function createdTable(endpoint: Endpoint, { table, exists }: Target): ReturnType<typeof createTable> {
  return exists ? { table, isNew: false } : createTable(endpoint, table)
}

/** An empty table needs no reads. A dry run also tells what it would overwrite, if it may read the table. */
async function mustCompare({ endpoint, table }: Load, { overwrite, dryRun }: LoadOptions): Promise<boolean> {
  if (overwrite && !dryRun) return false
  try {
    return !(await isEmpty(endpoint, table.TableName))
  } catch (error) {
    if (!hasCode(error, 'AccessDeniedException')) throw error
    return !overwrite
  }
}

/** Errors: FatalError, also after the last entry if items contradict each other or the table. */
async function read(target: Load, options: LoadOptions, { warn, compares, check, writer }: Reading): Promise<Counts> {
  const { progress, overwrite } = options
  const { endpoint, table, types, choices } = target
  types.startOver()
  const parts = partsOf([target])
  const size = sizeOf(parts)
  const meter = new Meter('item')
  const isOneTable =
    target.sources.filter(each => each.parts.length > 0).length <= 1 && parts.every(part => part.isFromTable)
  const tally = new KeyTally(table.KeySchema, parts, { mayCollide: compares || !isOneTable, overwrite })
  const existing = compares ? new ExistingItems({ endpoint, table }, parts) : undefined
  function take(placed: Placed, stored?: Stored): Promise<void> | undefined {
    tally.add(placed, stored)
    if (stored || !writer) return undefined
    const { item, line, isDelete } = placed.entry
    const { path, unit = 'line' } = parts[placed.part]!
    const origin = `${path}, ${unit} ${line}`
    return isDelete ? writer.delete(item, origin) : writer.put(item, origin)
  }
  async function takeGroup(group: ExistingItems): Promise<void> {
    await writer?.flush()
    for (const compared of await group.compare()) await take(compared, compared.stored)
  }
  let bytes = 0
  const estimate = () => (size < Number.POSITIVE_INFINITY && bytes > 0 ? (meter.count * size) / bytes : 0)
  const hide = progress?.show(() => `${table.TableName}: ${meter.text(estimate())}`)
  try {
    for (const [index, part] of parts.entries()) {
      const onNote = (note: string) => warn?.(`${part.path}: ${note}`)
      await inFile(part.path, async () => {
        let consumed = 0
        function onBytes(count: number): void {
          consumed += count
          bytes += count / (part.tables ?? 1)
        }
        const hasOwnTypes = part.hasOwnTypes || part.isFromTable
        const context = { table, hasOwnTypes, allowDeletes: true, onNote, knownTypes: () => types.known(onNote) }
        const { csv, entries } = await choices.open(chosen => part.open(chosen, onBytes), context)
        let position = 0
        if (csv?.columns.some(column => column.note)) onNote(describeColumns(csv))
        else if (csv && warn) progress?.say(`${part.path}: ${describeColumns(csv)}`)
        for await (const entry of entries) {
          meter.add(1)
          types.addItem(entry.item, position++)
          check?.(entry)
          const placed = { entry, part: index }
          if (!existing) await take(placed)
          else if (existing.add(placed)) await takeGroup(existing)
        }
        checkConsumed(part, consumed)
        if (csv) types.addColumns(csv)
      })
    }
    if (existing) await takeGroup(existing)
    const { warnings, conflicts, ...counts } = tally.result()
    for (const warning of warnings) warn?.(`${table.TableName}: ${warning}`)
    if (conflicts.length > 0) throw new FatalError(conflicts.map(each => `${table.TableName}: ${each}`).join('\n'))
    return counts
  } finally {
    tally.close()
    hide?.()
  }
}

/** Every planned file passes this, so that neither a changed file nor a reader that ends early can look like a success. */
function checkConsumed({ bytes }: Part, consumed: number): void {
  if (consumed === bytes || bytes === Number.POSITIVE_INFINITY) return
  const difference = `It had ${formatCount(bytes, 'byte')} when the load began, but ${formatCount(consumed)} were read.`
  throw new FileProblem(undefined, `${difference} Load it again when nothing changes it.`)
}

function partsOf(targets: Target[]): Part[] {
  return targets.flatMap(({ sources }) => sources.flatMap(source => source.parts))
}

function sizeOf(parts: Part[]): number {
  return parts.reduce((sum, part) => sum + part.bytes / (part.tables ?? 1), 0)
}

function report(target: Target, result: Omit<Loaded, 'table'>, { dryRun, progress }: LoadOptions): Loaded {
  const { isNew, puts, deletes, problems } = result
  const table = target.table.TableName
  const [load, remove] = dryRun ? ['Would load', 'delete'] : ['Loaded', 'deleted']
  const deleted = deletes > 0 ? ` and ${remove} ${formatCount(deletes)}` : ''
  progress?.say(`${load} ${formatCount(puts, 'item')} into the ${isNew ? 'new' : 'existing'} table ${table}${deleted}.`)
  for (const problem of problems) progress?.say(`${table}: ${problem}`)
  return { table, ...result }
}
