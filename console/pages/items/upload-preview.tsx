/** The columns of a file that is about to be uploaded, and the options that change how it is read. */
import { useLayoutEffect, useRef } from 'preact/hooks'
import { number, shortened } from '../../model/format.ts'
import {
  type Choices,
  COLUMN_TYPE_NAMES,
  type ColumnType,
  type FileColumn,
  MAX_COLUMNS,
  type Preview,
} from '../../model/item-file.ts'
import { keyNames } from '../../model/schema.ts'
import type { Table } from '../../model/types.ts'
import { cellText, TYPE_NAMES } from '../../model/values.ts'
import { Input, Options, Row, Select } from '../../ui/controls.tsx'
import { Grid } from '../../ui/layout.tsx'

type Props = { preview: Preview; choices: Choices; isLocked: boolean; onChange(changed: Choices): void }
type ColumnRow = [name: string, column: FileColumn]

const MAX_EXAMPLE_LENGTH = 40
const DELIMITERS = { ',': 'Comma', ';': 'Semicolon', '\t': 'Tab', '|': 'Vertical bar', ':': 'Colon', ' ': 'Space' }
const ENCODINGS = [
  'windows-1252',
  'windows-1250',
  'windows-1251',
  'macintosh',
  'shift_jis',
  'gbk',
  'big5',
  'euc-kr',
  'utf-16le',
  'utf-16be',
]

export function FileColumns({ table, preview, choices, isLocked, onChange }: Props & { table: Table }) {
  const { columns, csv, format } = preview
  const csvColumn = (name: string) => csv?.columns.find(column => column.name === name)
  const keyType = (name: string) => table.AttributeDefinitions.find(key => key.AttributeName === name)?.AttributeType

  function choose(name: string, type: string): void {
    const types = new Map(choices.types)
    if (type) types.set(name, type as ColumnType)
    else types.delete(name)
    onChange({ types })
  }
  function typeCell([name, { types }]: ColumnRow) {
    const chosen = choices.types?.get(name)
    const known = keyType(name) ?? csvColumn(name)?.type
    const found = known ? COLUMN_TYPE_NAMES[known] : [...types].map(type => TYPE_NAMES[type]).join(', ')
    if (format === 'DynamoDB JSON' && !chosen) return found
    const allowed = Object.entries(COLUMN_TYPE_NAMES).filter(
      ([type]) => type === (keyType(name) ?? type) || (type === 'SKIP' && !keyNames(table).includes(name)),
    )
    return (
      <select
        aria-label={`Type of ${name}`}
        disabled={isLocked}
        value={chosen ?? ''}
        onInput={event => choose(name, event.currentTarget.value)}
      >
        <Options options={[['', found && !chosen ? `${found} (auto)` : 'Automatic'], ...allowed]} />
      </select>
    )
  }
  function examplesCell([name, { examples }]: ColumnRow) {
    const column = csvColumn(name)
    const texts = examples.length > 0 ? examples.map(cellText) : (column?.examples ?? [])
    return (
      <>
        <div class="examples">
          {[...new Set(texts)].map(text => (
            <span key={text}>{shortened(text, MAX_EXAMPLE_LENGTH)}</span>
          ))}
        </div>
        {column?.note && <small>It is text, because {column.note}.</small>}
      </>
    )
  }
  const nameCell = ([name]: ColumnRow) => (
    <>
      {shortened(name, MAX_EXAMPLE_LENGTH)} {keyNames(table).includes(name) && <small>Key</small>}
    </>
  )
  if (columns.size === 0) return null
  return (
    <>
      <Grid
        label="Columns"
        rows={[...columns]}
        rowKey={([name]) => name}
        columns={[
          ['Attribute', nameCell],
          ['Type', typeCell],
          ['Values', ([, { count }]) => (preview.problem ? '–' : number(count)), 'right'],
          ['Examples', examplesCell],
        ]}
      />
      {columns.size >= MAX_COLUMNS && <small>The preview shows the first {MAX_COLUMNS} attributes.</small>}
    </>
  )
}

export function ReadingOptions({ preview, choices, isLocked, onChange }: Props) {
  const details = useRef<HTMLDetailsElement>(null)
  useLayoutEffect(() => {
    if ([...preview.suggested].some(option => option !== 'types')) details.current!.open = true
  }, [preview])
  const mayBeCsv = preview.format === undefined || preview.format === 'CSV'
  const select = (label: string, option: keyof Choices, options: Record<string, string>, automatic = 'Automatic') => (
    <Select
      key={option}
      label={label}
      options={{ '': automatic, ...options }}
      initial={choices[option] as string | undefined}
      onSelect={value => onChange({ [option]: value || undefined })}
    />
  )
  // The types belong to columns that new names or another list may not have.
  const setHeader = (text: string) =>
    onChange({ header: text.trim() ? text.split(',').map(name => name.trim()) : undefined, types: undefined })
  return (
    <details ref={details}>
      <summary>Reading options</summary>
      <fieldset class="stack" disabled={isLocked}>
        <Row>
          {select('Format', 'format', { csv: 'CSV', json: 'JSON' })}
          {select('Encoding', 'encoding', Object.fromEntries(ENCODINGS.map(name => [name, name])), 'Unicode')}
          {mayBeCsv && select('Delimiter', 'delimiter', DELIMITERS)}
          {mayBeCsv && select('Decimal mark', 'decimal', { '.': 'Point', ',': 'Comma' })}
        </Row>
        {mayBeCsv ? (
          <Input
            key="header"
            label="Column names"
            hint="For a file without a header. Separate the names with commas."
            defaultValue={choices.header?.join(', ')}
            onChange={event => setHeader(event.currentTarget.value)}
          />
        ) : (
          <Input
            key="list"
            label="List"
            hint="For a file with several lists, or with the requests for several tables: the name of the one to upload."
            defaultValue={choices.list}
            onChange={event => onChange({ list: event.currentTarget.value || undefined, types: undefined })}
          />
        )}
      </fieldset>
    </details>
  )
}
