/** Groups of fields that several table forms share. `model/table-requests.ts` reads their values. */
import { indexesOf } from '../model/schema.ts'
import type { Capacity, FormValues, Table, ValueType } from '../model/types.ts'
import { KEY_TYPES, TYPE_NAMES } from '../model/values.ts'
import { Checkbox, Input, Row, Select } from './controls.tsx'

export const BILLING_MODES = { PAY_PER_REQUEST: 'On demand', PROVISIONED: 'Provisioned' }
export const TABLE_CLASSES = { STANDARD: 'Standard', STANDARD_INFREQUENT_ACCESS: 'Infrequent access' }
export const STREAM_VIEWS = {
  NEW_AND_OLD_IMAGES: 'New and old images',
  NEW_IMAGE: 'New image',
  OLD_IMAGE: 'Old image',
  KEYS_ONLY: 'Keys only',
}
const PROJECTIONS = { ALL: 'All attributes', KEYS_ONLY: 'Keys only', INCLUDE: 'Selected attributes' }

export function NameField({ label, name = 'name', initial }: { label: string; name?: string; initial?: string }) {
  return (
    <Input
      label={label}
      name={name}
      defaultValue={initial}
      required
      pattern={'[\\w.\\-]{3,255}'}
      hint="Use 3 to 255 letters, digits, dots, hyphens or underscores."
    />
  )
}

/** Returns the types that an attribute has in the items of a table. */
export type SeenTypes = (name: string) => ValueType[]

/** The form's values, and the types in the table if that exists already. */
type Evidence = { values?: FormValues; seen?: SeenTypes }

/** Chooses the type of the attribute whose name is in the field `field`. */
export function KeyTypeSelect({ label, field, values = {}, seen }: Evidence & { label: string; field: string }) {
  const name = `${field}Type`
  const types = seen?.(values[field] ?? '') ?? []
  const others = types.filter(type => type !== values[name]).map(type => TYPE_NAMES[type])
  const hint =
    others.length > 0 ? `Some items have the type ${others.join(' or ')}. The index leaves them out.` : undefined
  return (
    <Select label={label} name={name} options={KEY_TYPES} initial={types.find(type => type in KEY_TYPES)} hint={hint} />
  )
}

type KeyProps = Evidence & { prefix?: string; initial?: string; isLocal?: boolean }

export function KeyFields({ prefix = '', initial, isLocal, ...evidence }: KeyProps) {
  return (
    <>
      {!isLocal && (
        <Row>
          <Input label="Partition key" name={`${prefix}partition`} defaultValue={initial} required />
          <KeyTypeSelect label="Partition key type" field={`${prefix}partition`} {...evidence} />
        </Row>
      )}
      <Row>
        <Input label="Sort key" name={`${prefix}sort`} required={isLocal} placeholder={isLocal ? '' : 'Optional'} />
        <KeyTypeSelect label="Sort key type" field={`${prefix}sort`} {...evidence} />
      </Row>
    </>
  )
}

export function IndexFields({ prefix, values, seen }: { prefix: string; values: FormValues; seen?: SeenTypes }) {
  return (
    <>
      <NameField label="Index name" name={`${prefix}name`} />
      <KeyFields prefix={prefix} isLocal={values[`${prefix}scope`] === 'local'} values={values} seen={seen} />
      <ProjectionFields prefix={prefix} values={values} />
    </>
  )
}

export function ProjectionFields({ prefix, values }: { prefix: string; values: FormValues }) {
  return (
    <>
      <Select label="Projection" name={`${prefix}projection`} options={PROJECTIONS} />
      {values[`${prefix}projection`] === 'INCLUDE' && (
        <Input label="Attributes, separated by commas" name={`${prefix}attributes`} required />
      )}
    </>
  )
}

export function UnitsField({
  label,
  name,
  initial,
  isOptional,
}: {
  label: string
  name: string
  initial?: number
  isOptional?: boolean
}) {
  return (
    <Input
      label={label}
      name={name}
      type="number"
      min={1}
      required={!isOptional}
      placeholder={isOptional ? 'No limit' : ''}
      defaultValue={initial && initial > 0 ? String(initial) : ''}
    />
  )
}

export function CapacityFields({ isProvisioned, current = {} }: { isProvisioned: boolean; current?: Capacity }) {
  const { ProvisionedThroughput: units, OnDemandThroughput: limits } = current
  return isProvisioned ? (
    <Row key="provisioned">
      <UnitsField label="Read units" name="read" initial={units?.ReadCapacityUnits} />
      <UnitsField label="Write units" name="write" initial={units?.WriteCapacityUnits} />
    </Row>
  ) : (
    <Row key="on demand">
      <UnitsField label="Maximum read units" name="maxRead" initial={limits?.MaxReadRequestUnits} isOptional />
      <UnitsField label="Maximum write units" name="maxWrite" initial={limits?.MaxWriteRequestUnits} isOptional />
    </Row>
  )
}

export function EncryptionFields({ values, current }: { values: FormValues; current?: Table['SSEDescription'] }) {
  return (
    <>
      <Checkbox label="Use a KMS key" name="encrypted" defaultChecked={current !== undefined} />
      {values.encrypted && (
        <Input
          label="Key ID, alias or ARN"
          name="kmsKey"
          placeholder="Default key"
          defaultValue={current?.KMSMasterKeyArn}
        />
      )}
    </>
  )
}

export function IndexSelect({
  table,
  onlyGlobal,
  onSelect,
}: {
  table: Table
  onlyGlobal?: boolean
  onSelect?(name: string): void
}) {
  const indexes = indexesOf(table).filter(index => !onlyGlobal || index.IndexStatus)
  const options = indexes.map(({ IndexName }): [string, string] => [IndexName, `Index ${IndexName}`])
  return indexes.length > 0 ? (
    <Select label="Source" name="index" options={[['', 'Table'], ...options]} onSelect={onSelect} />
  ) : null
}
