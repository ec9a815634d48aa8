/** The form for Scan, Query and PartiQL. */
import { useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { number } from '../../../model/format.ts'
import { parsePath, pathText } from '../../../model/paths.ts'
import {
  buildQuery,
  type Comparison,
  EQUALS,
  FILTER_OPERATORS,
  FILTER_TYPES,
  type Filter,
  KEY_OPERATORS,
  lacksLowerBound,
  MODES,
  operandCount,
  PAGE_SIZES,
  type Search,
} from '../../../model/query.ts'
import { indexesOf, keySchemaOf } from '../../../model/schema.ts'
import type { Table, ValueType } from '../../../model/types.ts'
import { TYPE_NAMES } from '../../../model/values.ts'
import { CodeEditor } from '../../../ui/code-editor.tsx'
import { Button, Checkbox, Input, Options, Segments } from '../../../ui/controls.tsx'
import { History, ShareDialog, Snippets } from './dialogs.tsx'
import { useKnownPaths } from './known-paths.ts'
import type { SearchState } from './state.ts'

type Paths = ReadonlyMap<string, ValueType>

/** A filter on a set compares its members. */
const FILTER_TYPE_OF: Partial<Record<ValueType, ValueType>> = {
  S: 'S',
  N: 'N',
  B: 'B',
  BOOL: 'BOOL',
  SS: 'S',
  NS: 'N',
  BS: 'B',
}

export function QueryBuilder({ table, state }: { table: Table; state: SearchState }) {
  const { draft } = state
  const { mode, filters } = draft
  const form = useRef<HTMLFormElement>(null)
  const [dialog, setDialog] = useState<'history' | 'share' | 'code'>()
  const paths = useKnownPaths(table, state.shown, mode === 'PartiQL' || filters.length > 0)
  const pathList = useId()
  const change = (part: Partial<Search>) => state.edit({ ...draft, ...part })
  const close = () => setDialog(undefined)
  const sources = indexesOf(table).map(({ IndexName }): [string, string] => [IndexName, `Index ${IndexName}`])

  /** After a filter is added or removed, the focus goes to the last filter, or else to the button that adds one. */
  const movesFocus = useRef(false)
  useLayoutEffect(() => {
    if (movesFocus.current) [...form.current!.querySelectorAll<HTMLElement>('.add-filter, [list]')].at(-1)?.focus()
    movesFocus.current = false
  })
  function setFilters(changed: Filter[]): void {
    movesFocus.current = changed.length !== filters.length
    change({ filters: changed })
  }
  function submit(event: Event): void {
    event.preventDefault()
    state.run()
  }
  function submitOnControlEnter(event: KeyboardEvent): void {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey) || event.defaultPrevented) return
    event.preventDefault()
    form.current!.requestSubmit()
  }
  function showCode(): void {
    buildQuery(table, draft)
    setDialog('code')
  }
  return (
    <>
      <form ref={form} class="query-builder" autocomplete="off" onSubmit={submit} onKeyDown={submitOnControlEnter}>
        <div class="heading">
          <div class="actions">
            <Segments label="Operation" options={MODES} value={mode} onSelect={mode => change({ mode })} />
            {mode !== 'PartiQL' && sources.length > 0 && (
              <Choice
                label="Source"
                options={[['', 'Table'], ...sources]}
                value={draft.index}
                onSelect={index => change({ index, keys: [] })}
              />
            )}
            <Choice
              label="Page size"
              options={PAGE_SIZES.map(size => [String(size), `${number(size)} per page`])}
              value={String(draft.pageSize)}
              onSelect={size => change({ pageSize: Number(size) })}
            />
            {mode !== 'PartiQL' && (
              <Button class="add-filter" onClick={() => setFilters([...filters, { ...EQUALS, name: '', type: 'S' }])}>
                Add filter
              </Button>
            )}
            <Button type="submit" class="primary" title="Ctrl+Enter">
              Run
            </Button>
          </div>
          <div class="actions tools">
            <Button class="quiet" onClick={() => setDialog('history')}>
              History
            </Button>
            <Button class="quiet" onClick={() => setDialog('share')}>
              Share
            </Button>
            <Button class="quiet" onClick={() => state.attempt(showCode)}>
              Show code
            </Button>
          </div>
        </div>
        {mode === 'PartiQL' && (
          <CodeEditor
            label="Statement"
            language="partiql"
            rows={2}
            maxRows={8}
            value={draft.statement}
            completions={completionsOf(table, paths)}
            onInput={statement => change({ statement })}
          />
        )}
        {mode === 'Query' && <KeyConditions table={table} search={draft} onChange={change} />}
        {mode !== 'PartiQL' &&
          filters.map((filter, i) => (
            <fieldset class="condition" aria-label={`Filter ${i + 1}`}>
              <FilterFields
                filter={filter}
                paths={paths}
                list={pathList}
                onChange={part => setFilters(filters.with(i, { ...filter, ...part }))}
              />
              <Button class="quiet" onClick={() => setFilters(filters.toSpliced(i, 1))}>
                Remove
              </Button>
            </fieldset>
          ))}
        <PathList id={pathList} paths={paths} />
      </form>
      {dialog === 'history' && <History table={table} onOpen={state.open} onClose={close} />}
      {dialog === 'share' && <ShareDialog table={table} search={draft} onClose={close} />}
      {dialog === 'code' && <Snippets request={buildQuery(table, draft)} onClose={close} />}
    </>
  )
}

type ChoiceProps = {
  label: string
  options: Record<string, string> | [string, string][]
  value: string
  onSelect(value: string): void
}

function Choice({ label, options, value, onSelect }: ChoiceProps) {
  return (
    <select aria-label={label} title={label} value={value} onInput={event => onSelect(event.currentTarget.value)}>
      <Options options={options} />
    </select>
  )
}

type KeyProps = { table: Table; search: Search; onChange(part: Partial<Search>): void }

function KeyConditions({ table, search, onChange }: KeyProps) {
  const schema = keySchemaOf(table, search.index)
  const keys = schema.map((_, i) => search.keys[i] ?? EQUALS)
  return (
    <div class="condition">
      {schema.map(({ AttributeName: name, KeyType }, i) => {
        const key = keys[i]!
        const change = (part: Partial<Comparison>) => onChange({ keys: keys.with(i, { ...key, ...part }) })
        const isPartitionKey = KeyType === 'HASH'
        const field = (
          <Input
            label={`${name} (${isPartitionKey ? 'partition key' : 'sort key, optional'})`}
            required={isPartitionKey || lacksLowerBound(key)}
            value={key.value}
            onInput={event => change({ value: event.currentTarget.value })}
          />
        )
        if (isPartitionKey) return field
        return (
          <div class="sort-key">
            <Choice
              label="Condition"
              options={KEY_OPERATORS}
              value={key.operator}
              onSelect={operator => change({ operator })}
            />
            {field}
            <UpperBound comparison={key} onChange={change} />
          </div>
        )
      })}
      <Checkbox
        label="Descending"
        checked={search.isDescending}
        onInput={event => onChange({ isDescending: event.currentTarget.checked })}
      />
    </div>
  )
}

type FilterProps = { filter: Filter; paths: Paths; list: string; onChange(part: Partial<Filter>): void }

function FilterFields({ filter, paths, list, onChange }: FilterProps) {
  const { name, type, operator, value } = filter
  // A value of another type matches nothing, so the type follows the attribute.
  const typeOf = (text: string) => FILTER_TYPE_OF[paths.get(text) ?? paths.get(pathText([text])) ?? 'NULL']
  const seenType = typeOf(name)
  const hasValue = operandCount(operator, type) > 0
  return (
    <>
      <input
        aria-label="Attribute"
        placeholder="Attribute or path"
        list={list}
        required
        spellcheck={false}
        value={name}
        onInput={({ currentTarget }) =>
          onChange({ name: currentTarget.value, type: typeOf(currentTarget.value) ?? type })
        }
      />
      <Choice
        label="Condition"
        options={FILTER_OPERATORS}
        value={operator}
        onSelect={operator => onChange({ operator })}
      />
      {hasValue && (
        <input
          aria-label="Value"
          required={lacksLowerBound(filter)}
          placeholder={type === 'BOOL' ? 'true or false' : type === 'B' ? 'Value in base64' : 'Value'}
          spellcheck={false}
          value={value}
          onInput={event => onChange({ value: event.currentTarget.value })}
        />
      )}
      {hasValue && <UpperBound comparison={filter} onChange={onChange} />}
      {operandCount(operator) > 0 && (
        <Choice
          label="Type"
          options={FILTER_TYPES}
          value={type}
          onSelect={type => onChange({ type: type as ValueType })}
        />
      )}
      {name !== name.trim() && <small class="mismatch">The name begins or ends with a space.</small>}
      {hasValue && seenType && seenType !== type && (
        <small class="mismatch">In the items seen so far, its type is {TYPE_NAMES[seenType]}.</small>
      )}
    </>
  )
}

function UpperBound({ comparison, onChange }: { comparison: Comparison; onChange(part: Partial<Comparison>): void }) {
  if (operandCount(comparison.operator) < 2) return null
  return (
    <input
      aria-label="Upper bound"
      placeholder="Upper bound"
      required
      spellcheck={false}
      value={comparison.upper}
      onInput={event => onChange({ upper: event.currentTarget.value })}
    />
  )
}

function PathList({ id, paths }: { id: string; paths: Paths }) {
  const options = useMemo(
    () => [...paths.keys()].sort().map(path => <option value={path} label={TYPE_NAMES[paths.get(path)!]} />),
    [paths],
  )
  return <datalist id={id}>{options}</datalist>
}

/** Names are inserted in quotes, because many common ones are reserved words. */
function completionsOf(table: Table, paths: Paths) {
  const quoted = (name: string) => `"${name.replaceAll('"', '""')}"`
  const attributes = [...paths].map(([label, type]) => {
    const steps = (parsePath(label) ?? [label]).map(step =>
      typeof step === 'number' ? `[${step}]` : `.${quoted(step)}`,
    )
    return { label, apply: steps.join('').slice(1), detail: TYPE_NAMES[type] }
  })
  return [
    { label: table.TableName, apply: quoted(table.TableName), detail: 'Table' },
    ...indexesOf(table).map(({ IndexName }) => ({ label: IndexName, apply: quoted(IndexName), detail: 'Index' })),
    ...attributes,
  ]
}
