/**
 * The strict reader of all objects that stand around items or define tables. A caller takes the members that it knows,
 * and every other one is named to the user.
 */
import { getOwn } from '../model/item.ts'
import type { JsonStream } from './json-stream.ts'
import { Notes } from './notes.ts'
import { quoted, type ReadOptions } from './options.ts'

const CONTINUATIONS = ['LastEvaluatedKey', 'NextToken']
const ANSWER = ['ConsumedCapacity', 'ResponseMetadata', '$metadata']
/** These members of an outermost object describe a request or an answer, and hold no data. */
export const ENVELOPE = new Set([
  ...CONTINUATIONS,
  ...ANSWER,
  ...['Count', 'ScannedCount', 'ReturnConsumedCapacity', 'ReturnItemCollectionMetrics'],
])

/** `parent` is the path of the object that has the member. The outermost one has none. */
type Place = { line?: number; parent?: string }
type Members<Value> = Record<string, Value>
/** Returns the members of a value that is an object, in JSON or in Ion. */
type Opener<Value> = (value: Value | undefined) => Members<Value> | undefined
type Content<Value> = { object: Members<Value>; isDelete?: true }

export class Wrappers {
  readonly #notes: Notes
  /** The member of the latest page of a scan which says that another page follows. */
  #continuation: string | undefined

  constructor(onNote?: ReadOptions['onNote']) {
    this.#notes = new Notes(onNote)
  }

  /** Stops at each member of an object of any size. One that the caller does not consume is named. Errors: FileProblem. */
  async *members(stream: JsonStream, parent?: string): AsyncGenerator<string> {
    if (!parent) this.#continuation = undefined
    for await (const name of stream.members()) {
      const { offset, line } = stream
      yield name
      if (stream.offset !== offset) continue
      if ((await stream.peek()) !== 'n' || !ENVELOPE.has(name)) this.unused(name, { line, parent })
      await stream.skip()
    }
  }

  /** Opens a line of a full or incremental export, the answer of GetItem, or a request of BatchWriteItem. */
  entry<Value>(wrapper: Members<Value>, open: Opener<Value>, line?: number): Content<Value> | undefined {
    const at = (...path: string[]) => {
      const levels: (Members<Value> | undefined)[] = [wrapper]
      for (const name of path) levels.push(open(levels.at(-1)?.[name]))
      const found = levels.pop()
      if (found)
        for (const [i, level] of levels.entries()) this.#only(level!, [path[i]!], { line, parent: path[i - 1] })
      return found
    }
    const item = at('Item') ?? at('PutRequest', 'Item')
    if (item) return { object: item }
    const key = at('DeleteRequest', 'Key')
    if (key) return { object: key, isDelete: true }
    const change = open(wrapper.Metadata) && open(wrapper.Keys) ? wrapper : undefined
    return change && this.change(change, open, { line })
  }

  /** Opens a record of an incremental export. */
  change<Value>(record: Members<Value>, open: Opener<Value>, place: Place): Content<Value> | undefined {
    const [keys, image] = [open(record.Keys), open(record.NewImage)]
    if (!image && (!keys || getOwn(record, 'NewImage') !== undefined)) return undefined
    this.#only(record, ['Metadata', 'Keys', 'NewImage', 'OldImage'], place)
    return image ? { object: { ...keys, ...image } } : { object: keys!, isDelete: true }
  }

  /** Returns one member, and names the others. */
  member<Value>(wrapper: Members<Value>, name: string, line: number): Value | undefined {
    this.#only(wrapper, [name], { line })
    return getOwn(wrapper, name)
  }

  /** Accounts for a member of an answer or a definition that nobody has read. */
  unused(name: string, place: Place): void {
    if (CONTINUATIONS.includes(name)) this.#continuation = name
    else if (place.parent || !ENVELOPE.has(name)) this.#name(name, place)
  }

  /** It is called after the last page of a scan. */
  end(): void {
    const name = this.#continuation
    if (name)
      this.#notes.once(
        'page',
        '',
        () => `The file may be only a part of the table, because its last page has a ${name}.`,
      )
  }

  #only(object: object, used: string[], place: Place): void {
    for (const name in object) if (!used.includes(name) && !ANSWER.includes(name)) this.#name(name, place)
  }

  #name(name: string, { line, parent }: Place): void {
    const member = parent ? `${quoted(name)} of ${parent}` : quoted(name)
    this.#notes.once('member', member, () => `${line ? `Line ${line}: ` : ''}The member ${member} is skipped.`)
  }
}
