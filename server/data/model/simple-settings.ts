/**
 * The settings of a table that consist of one value. The API's shapes and records, the Table resource, templates, dumps and
 * the reference follow from these declarations.
 */
import type { TableRecord } from './table.ts'

type Declaration = {
  /** The member of CreateTable and UpdateTable, and the property of a CloudFormation template. */
  member: string
  /** A setting without `values` is a Boolean. */
  values?: readonly string[]
  /** DynamoDB's own error for another value. */
  refusal?: string
  initial: string | boolean
  /** The name of a change in the error that it must be alone in UpdateTable. */
  change: string
  meaning: string
  /**
   * The record has such a setting as an object with its history, and DescribeTable in a summary. Any other one is stored
   * under its name and described under its member, changes at once, and is not shared between regions.
   */
  summary?: { member: string; read(record: TableRecord): string | undefined }
}

/** The order is that of DynamoDB's validation. */
const DECLARED = {
  tableClass: {
    member: 'TableClass',
    values: ['STANDARD', 'STANDARD_INFREQUENT_ACCESS'],
    refusal:
      'Invalid table-class parameter provided. Please try again with a valid table-class value: [STANDARD, STANDARD_INFREQUENT_ACCESS].',
    initial: 'STANDARD',
    change: 'TableClass modification',
    meaning: 'The table class that DescribeTable reports.',
    summary: {
      member: 'TableClassSummary',
      read: (record: TableRecord): string | undefined => record.tableClass?.class,
    },
  },
  deletionProtection: {
    member: 'DeletionProtectionEnabled',
    initial: false,
    change: 'DeletionProtection modification',
    meaning: 'While true, neither the API nor this resource can delete the table.',
  },
} as const satisfies Record<string, Declaration>

type Declared = typeof DECLARED
type ValueOf<D> = D extends { values: readonly (infer V)[] } ? V : boolean

export type SimpleName = keyof Declared
export type SimpleMember = Declared[SimpleName]['member']
/** The name in a Table resource. */
export type SimpleField = Uncapitalize<SimpleMember>
export type SimpleSetting = Declaration & { name: SimpleName; member: SimpleMember; field: SimpleField }

export type SimpleValues = { -readonly [N in SimpleName]: ValueOf<Declared[N]> }
export type SimpleRequest = { -readonly [N in SimpleName as Declared[N]['member']]?: ValueOf<Declared[N]> }
type PlainValues = { [N in SimpleName as Declared[N] extends { summary: object } ? never : N]: SimpleValues[N] }

export const SIMPLE_SETTINGS = Object.entries(DECLARED).map(([name, declared]) => {
  return { ...declared, name, field: declared.member[0]!.toLowerCase() + declared.member.slice(1) } as SimpleSetting
})

/** The settings without a summary. */
export const PLAIN_SETTINGS = SIMPLE_SETTINGS.filter(({ summary }) => !summary)

export const INITIAL_VALUES = collect<SimpleValues>(SIMPLE_SETTINGS, 'name', ({ initial }) => initial)
/** The members that every new record starts with. */
export const INITIAL_PLAIN_VALUES = collect<PlainValues>(PLAIN_SETTINGS, 'name', ({ initial }) => initial)

/** Returns an object with each setting's value under one of its names. Undefined values are left out. */
export function collect<T>(
  settings: SimpleSetting[],
  key: 'name' | 'member' | 'field',
  valueFor: (setting: SimpleSetting) => unknown,
): T {
  const entries = settings.map(setting => [setting[key], valueFor(setting)])
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}

/** A stored record may lack a setting. */
export function valuesOfRecord(record: TableRecord): SimpleValues {
  return collect(SIMPLE_SETTINGS, 'name', ({ name, summary, initial }) => {
    return (summary ? summary.read(record) : record[name]) ?? initial
  })
}

/** Reads the member `Table` of DescribeTable's output. */
export function valuesOfDescription(description: object): SimpleValues {
  return collect(SIMPLE_SETTINGS, 'name', ({ member, summary, initial }) => {
    const owner = summary ? Reflect.get(description, summary.member) : description
    return owner?.[member] ?? initial
  })
}

/** Returns the members of the record that a request sets. */
export function plainValuesOfRequest(request: SimpleRequest): Partial<PlainValues> {
  return collect(PLAIN_SETTINGS, 'name', ({ member }) => request[member])
}

/** Returns the members of CreateTable for the values that are not the initial ones. */
export function requestOfValues(values: SimpleValues): SimpleRequest {
  return collect(SIMPLE_SETTINGS, 'member', ({ name, initial }) =>
    values[name] === initial ? undefined : values[name],
  )
}
