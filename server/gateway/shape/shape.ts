/**
 * A shape describes the members, types and limits of an operation's input as plain data. `decode.ts` checks requests
 * against it, and `Infer` derives its static type.
 */
import type { AttributeValue, Item } from '../../data/model/item.ts'

declare const inferred: unique symbol
/** Carries the static type of a decoded value. It does not exist at run time. */
type Typed<T> = { readonly [inferred]?: T }

/** The static type of what `decode` returns. */
export type Infer<S> = S extends Typed<infer T> ? T : never

export type Limits = {
  min?: number
  max?: number
}

type Length = Limits & {
  /** A value that is too long gets a terse violation, which hides all others. */
  maxFirst?: boolean
}

type StringOptions = Length & {
  orArn?: boolean
  /** The length is counted in code points instead of UTF-16 code units. */
  inCodePoints?: boolean
  /** An empty text gets this message, which hides all violations. */
  empty?: string
  /** Selects the messages for the table name of an item operation, which list the first violation or all of them. */
  nameViolations?: 'first' | 'all'
}

type ListOptions = Length & {
  /** A terse violation omits the value and spells the member as on the wire. */
  terse?: boolean
  /** An element without members violates this constraint. */
  emptyElement?: string
}

type MapOptions = Limits & {
  keys?: StringShape
  /** Violations print the map as JSON instead of Java's notation. */
  printsJson?: boolean
}

export type StringShape = Typed<string> & StringOptions & { kind: 'string'; pattern?: Pattern }
export type EnumerationShape<V extends string = string> = Typed<V> & {
  kind: 'enumeration'
  values: readonly V[]
  otherwise: string | undefined
  /** A terse violation omits the value. */
  terse?: boolean
}
export type BooleanShape = Typed<boolean> & { kind: 'boolean' }
export type NumberShape = Typed<number> &
  Limits & { kind: 'number'; java: 'Integer' | 'Long' | 'Double' | 'Date'; terse: boolean }
export type BlobShape = Typed<string> & Limits & { kind: 'blob' }
export type ListShape<T = unknown> = Typed<T[]> & ListOptions & { kind: 'list'; of: Shape }
export type MapShape<T = unknown> = Typed<{ [key: string]: T }> & MapOptions & { kind: 'map'; of: Shape }
export type AttributeValueShape = Typed<AttributeValue> & {
  kind: 'attributeValue'
  /** The value is a parameter of a statement. See `convertParameter`. */
  isParameter?: boolean
}
export type ItemShape = Typed<Item> & { kind: 'item' }

export type Structure<T = { [name: string]: unknown }> = Typed<T> & {
  kind: 'structure'
  /** The structure's name in the API model, used in error messages. */
  name: string
  /** The members, in the order in which violations are listed. */
  members: Member[]
  byName: Map<string, Member>
  alone: Member | undefined
  internal: string[]
}

export type Shape =
  | StringShape
  | EnumerationShape
  | BooleanShape
  | NumberShape
  | BlobShape
  | ListShape
  | MapShape
  | AttributeValueShape
  | ItemShape
  | Structure

export type Member = {
  name: string
  /** The name as paths and dumps spell it: `tableName`. */
  camel: string
  shape: Shape
  required: boolean
  /** If the member is missing, this message replaces the list of violations. */
  missing: string | undefined
}

export type Required<S extends Shape = Shape> = S & { required: true; missing: string | undefined }
export type Members = { [name: string]: Shape | Required }

type RequiredNames<M extends Members> = { [K in keyof M]: M[K] extends { required: true } ? K : never }[keyof M]
type InferMembers<M extends Members> = Flat<
  { [K in RequiredNames<M>]: Infer<M[K]> } & { [K in Exclude<keyof M, RequiredNames<M>>]?: Infer<M[K]> }
>
type Flat<T> = { [K in keyof T]: T[K] }

/** A regular expression that the whole text must match, printed as given. */
export type Pattern = { text: string; expression: RegExp }

/**
 * Limits count characters, and `pattern` must match the whole text. `orArn` also accepts an ARN of up to 1,024
 * characters.
 */
export function string(limits: StringOptions & { pattern?: string } = {}): StringShape {
  const { pattern, ...rest } = limits
  if (pattern === undefined) return { kind: 'string', ...rest }
  return { kind: 'string', ...rest, pattern: { text: pattern, expression: new RegExp(`^(?:${pattern})$`) } }
}

/**
 * `values` are in the order of DynamoDB's error message, which differs from the API model. For an invalid value,
 * `otherwise` replaces the whole message.
 */
export function enumeration<const V extends string>(values: readonly V[], otherwise?: string): EnumerationShape<V> {
  return { kind: 'enumeration', values, otherwise }
}

export function boolean(): BooleanShape {
  return { kind: 'boolean' }
}

/** A 32-bit integer; fractions are truncated. A `terse` violation reads `Value at 'Limit' failed ...`. */
export function integer(limits: Limits & { terse?: boolean } = {}): NumberShape {
  return { kind: 'number', java: 'Integer', terse: false, ...limits }
}

/** Violations omit the value but keep the path, as in the Streams API: `Value at 'limit' failed ...`. */
export function unquoted<S extends Shape>(shape: S): S {
  return { ...shape, unquoted: true }
}

/** A 64-bit integer. */
export function long(limits: Limits = {}): NumberShape {
  return { kind: 'number', java: 'Long', terse: false, ...limits }
}

export function double(limits: Limits = {}): NumberShape {
  return { kind: 'number', java: 'Double', terse: false, ...limits }
}

/** Epoch seconds, possibly with a fraction. */
export function timestamp(): NumberShape {
  return { kind: 'number', java: 'Date', terse: false }
}

/** A blob remains base64 text after decoding. Its limits count decoded bytes. */
export function blob(limits: Limits = {}): BlobShape {
  return { kind: 'blob', ...limits }
}

export function list<S extends Shape>(of: S, limits: ListOptions = {}): ListShape<Infer<S>> {
  return { kind: 'list', of, ...limits }
}

/** A map with user-chosen keys, which must be read with `getOwn`. */
export function map<S extends Shape>(of: S, limits: MapOptions = {}): MapShape<Infer<S>> {
  return { kind: 'map', of, ...limits }
}

export const attributeValue: AttributeValueShape = { kind: 'attributeValue' }

/** Attribute values by name: an item, a key, expression values. */
export const item: ItemShape = { kind: 'item' }

/** Marks a member as required. If it is absent, `missing` replaces the whole message. */
export function required<S extends Shape>(shape: S, missing?: string): Required<S> {
  return { ...shape, required: true, missing }
}

export type StructureOptions<M extends Members> = {
  /** The name in the API model, such as `KeySchemaElement`. Operation inputs need none. */
  name?: string
  /** The members whose violations are listed first, in this order; the others follow as declared. */
  order?: (keyof M & string)[]
  /** A member whose violation hides those of all others. */
  alone?: keyof M & string
  /** Members that DynamoDB prints in error texts, always as null, although its API does not have them. */
  internal?: string[]
}

export function structure<const M extends Members>(
  members: M,
  options: StructureOptions<M> = {},
): Structure<InferMembers<M>> {
  const names = new Set([...(options.order ?? []), ...Object.keys(members)])
  const byName = new Map([...names].map(name => [name, member(name, members[name]!)]))
  return {
    kind: 'structure',
    name: options.name ?? 'Input',
    members: [...byName.values()],
    byName,
    alone: options.alone === undefined ? undefined : byName.get(options.alone),
    internal: options.internal ?? [],
  }
}

function member(name: string, shape: Shape | Required): Member {
  const camel = name[0]!.toLowerCase() + name.slice(1)
  if ('required' in shape) return { name, camel, shape, required: true, missing: shape.missing }
  return { name, camel, shape, required: false, missing: undefined }
}
