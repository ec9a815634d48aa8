/** Edits one value in place. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { getItem, updateAttribute } from '../../../api/items.ts'
import type { Result } from '../../../api/result.ts'
import { shortened } from '../../../model/format.ts'
import type { ItemRow } from '../../../model/grid.ts'
import { typedValue } from '../../../model/query.ts'
import { keyOf } from '../../../model/schema.ts'
import type { Item, Table, Value, ValueType } from '../../../model/types.ts'
import { attribute, keyText, literal, signature, TYPE_NAMES, typeOf } from '../../../model/values.ts'
import { Button } from '../../../ui/controls.tsx'
import { useClient } from '../../../ui/hooks.ts'
import { mayDiscardEdits, useUnsavedEdit } from '../../../ui/unsaved.ts'

type Edit = {
  row: ItemRow
  name: string
  type: ValueType
  original: string
  text: string
  error?: string
  /** Somebody else has changed the value. This is the item as it is now. */
  conflict?: Item
}
export type CellEdit = ReturnType<typeof useCellEdit>

const SCALARS: ValueType[] = ['S', 'N', 'B', 'BOOL']
const MAX_SHOWN_LENGTH = 100

/** Returns undefined for a value that is not a scalar. */
export function scalarText({ S, N, B, BOOL }: Value): string | undefined {
  return S ?? N ?? B ?? BOOL?.toString()
}

export function useCellEdit(table: Table, result: Result | undefined, onSaved: () => void) {
  const client = useClient()
  const [edit, setEdit] = useState<Edit>()
  const isSaving = useRef(false)
  const isChanged = edit !== undefined && edit.text !== edit.original
  useUnsavedEdit(isChanged)
  useLayoutEffect(() => setEdit(undefined), [result])

  /** A row may be a part of its item, so only the edited attribute is replaced. */
  function showValue({ row, name }: Edit, value: Value | undefined): void {
    const { [name]: _, ...others } = result!.rows.find(({ id }) => id === row.id)?.item ?? row.item
    result!.update(new Map([[row.id, value ? { ...others, [name]: value } : others]]))
  }

  async function write(saved: Edit, seen: Item): Promise<Partial<Edit> | undefined> {
    const { name, type, text } = saved
    const value = typedValue(name, type, text)
    const stored = await updateAttribute(client, table, seen, name, value)
    const current = stored ? { [name]: stored } : await getItem(client, table, keyOf(table, seen)!)
    if (!current) return { error: 'The item has been deleted. Nothing was written.' }
    showValue(saved, attribute(current, name))
    // An equal value may come from an attempt whose answer was lost.
    if (!stored && signature(attribute(current, name)) !== signature(value)) return { conflict: current }
    onSaved()
    return undefined
  }

  async function save(seen: Item): Promise<void> {
    if (!edit || isSaving.current) return
    if (!isChanged) return setEdit(undefined)
    isSaving.current = true
    const outcome = await write(edit, seen).catch(error => ({ error: error.message }))
    isSaving.current = false
    setEdit(current => current && outcome && { ...current, error: undefined, conflict: undefined, ...outcome })
  }

  return {
    edit,
    isChanged,
    /** Returns false if the value needs the item editor. A text field would remove line breaks. */
    start(row: ItemRow, name: string, columnType: ValueType): boolean {
      const value = attribute(row.item, name)
      const type = value ? typeOf(value) : columnType
      const text = (value && scalarText(value)) ?? ''
      if (!SCALARS.includes(type) || /[\r\n]/.test(text)) return false
      if (!isSaving.current && mayDiscardEdits()) setEdit({ row, name, type, text, original: text })
      return true
    },
    type: (text: string) => setEdit(isSaving.current ? { ...edit! } : { ...edit!, text, error: undefined }),
    save: () => save(edit!.row.item),
    overwrite: () => save(edit!.conflict!),
    cancel: () => isSaving.current || setEdit(undefined),
  }
}

export function CellInput({ cell }: { cell: CellEdit }) {
  const input = useRef<HTMLInputElement>(null)
  const { name, text, error } = cell.edit!
  useLayoutEffect(() => {
    input.current!.focus({ preventScroll: true })
    input.current!.select()
    input.current!.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  }, [])
  function onKeyDown(event: KeyboardEvent): void {
    event.stopPropagation()
    if (event.isComposing) return
    if (event.key === 'Enter') cell.save()
    if (event.key === 'Escape') cell.cancel()
  }
  return (
    <input
      ref={input}
      class="cell-input"
      aria-label={`New value of ${name}`}
      aria-invalid={error !== undefined}
      spellcheck={false}
      value={text}
      onInput={event => cell.type(event.currentTarget.value)}
      onKeyDown={onKeyDown}
      onBlur={() => cell.isChanged || !document.hasFocus() || cell.cancel()}
    />
  )
}

/** The bar keeps the edit within reach when its cell is out of view. */
export function CellEditBar({ table, cell }: { table: Table; cell: CellEdit }) {
  if (!cell.edit) return null
  const { row, name, type, error, conflict } = cell.edit
  const theirs = conflict && attribute(conflict, name)
  const change = theirs ? `changed ${name} to ${shortened(literal(theirs), MAX_SHOWN_LENGTH)}` : `removed ${name}`
  const problem = error ?? (conflict && `Somebody else has ${change}. Nothing was written.`)
  const key = shortened(keyText(keyOf(table, row.item)!), MAX_SHOWN_LENGTH)
  return (
    <div class={`strip cell-edit ${error ? 'bad' : conflict ? 'warn' : 'neutral'}`}>
      <p role="alert">{problem ?? `${name} (${TYPE_NAMES[type]}) of ${key}. Enter saves, and Escape cancels.`}</p>
      <Button onClick={cell.cancel}>{conflict ? 'Discard my edit' : 'Cancel'}</Button>
      <Button class={conflict ? 'danger' : 'primary'} onClick={conflict ? cell.overwrite : cell.save}>
        {conflict ? 'Overwrite' : 'Save'}
      </Button>
    </div>
  )
}
