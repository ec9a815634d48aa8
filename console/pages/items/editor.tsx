/** Creates, edits, duplicates and deletes one item, and resolves conflicts with other writers. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { createItem, deleteItem, getItem, updateItem } from '../../api/items.ts'
import { countDrafts, type Draft, toDrafts, toItem } from '../../model/draft.ts'
import { checkedItem, pathText, ValueError } from '../../model/item-check.ts'
import { itemJson } from '../../model/item-json.ts'
import { parseItem } from '../../model/item-parser.ts'
import { type Merged, mergeChanges } from '../../model/merge.ts'
import { keyNames, keyOf, keyType } from '../../model/schema.ts'
import { problemOf, TextError } from '../../model/text-problem.ts'
import type { Item, Table } from '../../model/types.ts'
import { changedNames, scalar } from '../../model/values.ts'
import { CodeEditor } from '../../ui/code-editor.tsx'
import { Button, Form, Segments } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/dialog.tsx'
import { useAction, useClient } from '../../ui/hooks.ts'
import { Failure } from '../../ui/layout.tsx'
import { mayDiscardEdits, useUnsavedEdit } from '../../ui/unsaved.ts'
import { Attributes } from './attributes.tsx'
import { Changes } from './changes.tsx'
import { NearestDialog, searchableIndexes } from './nearest.tsx'

/** An item with more values than this opens as JSON, because the form would be slow. */
const MAX_FORM_VALUES = 300
const VIEWS = ['Form', 'JSON', 'DynamoDB JSON'] as const

type View = (typeof VIEWS)[number]
type Content = Draft[] | string
/** `opened` is the content as the view first showed it. `hadEdits` tells whether that already included edits. */
type Editing = { view: View; content: Content; opened: Content; hadEdits: boolean }
/** `onOpen` replaces the editor with that of another item. */
type Props = { table: Table; item?: Item; onOpen(item: Item): void; onDone(message: string): void; onClose(): void }

const KEY_TAKEN = 'An item with this key already exists. Choose another key.'
const SAVED_IN_PART = 'The item was saved without what you typed meanwhile.'

/** The next item opens in the view that the user chose last. */
let chosenView: View = 'Form'

export function ItemEditor({ table, item, onOpen, onDone, onClose }: Props) {
  const client = useClient()
  const action = useAction()
  const body = useRef<HTMLDivElement>(null)
  const [original, setOriginal] = useState(item)
  const [editing, setEditing] = useState(() => editingOf(table, item ?? {}, viewFor(item ?? {}, chosenView), false))
  const [conflict, setConflict] = useState<{ current?: Item }>()
  const [merged, setMerged] = useState<Merged>()
  const [isSavedInPart, setSavedInPart] = useState(false)
  /** The key of the item that is being duplicated. */
  const [copiedKey, setCopiedKey] = useState<Item>()
  const [isDeleting, setDeleting] = useState(false)
  const [showsNearest, setShowsNearest] = useState(false)
  const { view, content } = editing
  const hasEdits = editing.hadEdits || JSON.stringify(content) !== JSON.stringify(editing.opened)
  useUnsavedEdit(hasEdits)

  // An error about a value disappears as soon as the user changes anything.
  const submitted = useRef(content)
  const isAboutContent = action.error instanceof ValueError || action.error instanceof TextError
  const error = isAboutContent && content !== submitted.current ? undefined : action.error
  useLayoutEffect(() => body.current!.querySelector<HTMLElement>('[aria-invalid="true"]')?.focus(), [action.error])

  const latest = useRef(content)
  latest.current = content
  const setContent = (changed: Content) => setEditing(current => ({ ...current, content: changed }))
  function edited(drafted = toItem): Item {
    submitted.current = content
    return typeof content === 'string' ? parseItem(content, table) : checkedItem(drafted(content))
  }
  /** Shows the conflict if the write was refused. */
  async function succeeds(writing: Promise<boolean>): Promise<boolean> {
    setDeleting(false)
    setSavedInPart(false)
    if (await writing) return true
    if (!original) throw new Error(KEY_TAKEN)
    setConflict({ current: await getItem(client, table, keyOf(table, original)!) })
    return false
  }
  function finish(message: string): void {
    onClose()
    onDone(message)
  }
  function continueFrom(base: Item | undefined, shown: Item, hadEdits: boolean): void {
    setOriginal(base)
    setEditing(editingOf(table, shown, viewFor(shown, view), hadEdits))
    setConflict(undefined)
    setMerged(undefined)
    setSavedInPart(false)
    setDeleting(false)
  }
  async function save(): Promise<void> {
    const changed = edited()
    // An unchanged duplicate equals its source, and would count as saved.
    const hasCopiedKey = !original && copiedKey && changedNames(copiedKey, keyOf(table, changed)!).length === 0
    if (hasCopiedKey && (await getItem(client, table, copiedKey))) throw new Error(KEY_TAKEN)
    const writing = original ? updateItem(client, table, original, changed) : createItem(client, table, changed)
    if (!(await succeeds(writing))) return
    const isUnchanged = original && changedNames(original, changed).length === 0
    if (JSON.stringify(latest.current) === JSON.stringify(content))
      return finish(isUnchanged ? 'There were no changes to save.' : 'The item was saved.')
    setOriginal(changed)
    setEditing(current => ({ ...current, opened: content, hadEdits: false }))
    setConflict(undefined)
    setMerged(undefined)
    setSavedInPart(true)
    onDone(SAVED_IN_PART)
  }
  function keepChanges(current?: Item): void {
    const changed = edited()
    const both = current && mergeChanges(original!, changed, current)
    continueFrom(current, both?.mine ?? changed, true)
    if (both && changedNames(both.mine, both.theirs).length > 0) setMerged(both)
  }
  function switchView(next: View): void {
    setEditing(
      editingOf(
        table,
        edited(drafts => toItem(withNumberKeys(table, drafts))),
        next,
        hasEdits,
      ),
    )
    chosenView = next
  }
  async function openOther(key: Item): Promise<void> {
    const other = await getItem(client, table, key)
    if (!other) throw new Error('That item no longer exists.')
    if (mayDiscardEdits()) onOpen(other)
  }
  const place = table.Replicas?.length ? ` in ${client.settings.region}` : ''
  function duplicate(): void {
    continueFrom(undefined, edited(), hasEdits)
    setCopiedKey(keyOf(table, original!))
  }
  async function remove(): Promise<void> {
    if (!isDeleting) setDeleting(true)
    else if (await succeeds(deleteItem(client, table, original!))) finish('The item was deleted.')
  }
  function saveOnControlEnter(event: KeyboardEvent): void {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey) || event.defaultPrevented) return
    event.preventDefault()
    body.current!.closest('form')!.requestSubmit()
  }

  return (
    <Dialog title={`${original ? 'Edit' : 'Create'} item${place}`} isWide onClose={onClose}>
      <Form onSubmit={() => action.run(save)}>
        {() => (
          <>
            {/* biome-ignore lint/a11y/noStaticElementInteractions: The keys come from the fields inside. */}
            <div ref={body} class="stack item-editor" onKeyDown={saveOnControlEnter}>
              <div class="heading">
                <Segments
                  label="View"
                  options={VIEWS}
                  value={view}
                  onSelect={next => action.run(() => switchView(next))}
                />
                {view === 'JSON' && (
                  <small>
                    Sets and binary values: <code>{'{"$SS": ["a"]}'}</code>, <code>$NS</code>, <code>$BS</code>,{' '}
                    <code>$B</code>
                  </small>
                )}
              </div>
              {typeof content === 'string' ? (
                <CodeEditor
                  label={`Item as ${view}`}
                  language="json"
                  value={content}
                  onInput={setContent}
                  check={text => problemOf(() => parseItem(text, table))}
                  completions={table.AttributeDefinitions.map(key => key.AttributeName)}
                  error={error instanceof TextError ? error : undefined}
                  rows={14}
                  maxRows={40}
                />
              ) : (
                <Attributes
                  drafts={content}
                  invalid={error instanceof ValueError ? pathText(error.path) : undefined}
                  keyCount={table.KeySchema.length}
                  isStored={original !== undefined}
                  onChange={setContent}
                />
              )}
            </div>
            <div class="stack pinned">
              {conflict && (
                <Conflict
                  original={original!}
                  current={conflict.current}
                  onKeep={() => action.run(() => keepChanges(conflict.current))}
                  onDiscard={current => continueFrom(current, current, false)}
                />
              )}
              {merged && !conflict && (
                <div class="notice warn" role="alert">
                  <strong>You both changed these values. Saving replaces theirs with yours.</strong>
                  <Changes before={merged.theirs} after={merged.mine} />
                </div>
              )}
              {isSavedInPart && (
                <p class="notice warn" role="alert">
                  {SAVED_IN_PART} Save again to keep that too.
                </p>
              )}
              {!(error instanceof TextError) && <Failure error={error} />}
              <div class="actions footer">
                {original && (
                  <div class="actions start">
                    <Button onClick={() => action.run(duplicate)}>Duplicate</Button>
                    {searchableIndexes(table, original).length > 0 && (
                      <Button onClick={() => setShowsNearest(true)}>Find nearest</Button>
                    )}
                    <Button
                      class={isDeleting ? 'danger' : undefined}
                      onClick={event => isDoubleClick(event) || action.run(remove)}
                    >
                      {isDeleting ? 'Delete permanently' : 'Delete'}
                    </Button>
                  </div>
                )}
                <Button onClick={() => mayDiscardEdits() && onClose()}>Cancel</Button>
                <Button type="submit" class="primary" title="Ctrl+Enter" aria-disabled={action.isBusy}>
                  Save
                </Button>
              </div>
            </div>
          </>
        )}
      </Form>
      {showsNearest && (
        <NearestDialog table={table} item={original!} onOpen={openOther} onClose={() => setShowsNearest(false)} />
      )}
    </Dialog>
  )
}

type ConflictProps = { original: Item; current?: Item; onKeep(): void; onDiscard(current: Item): void }

function Conflict({ original, current, onKeep, onDiscard }: ConflictProps) {
  return (
    <div class="notice warn" role="alert">
      <strong>This item was {current ? 'changed' : 'deleted'} after you opened it. Nothing was written.</strong>
      {current && <Changes before={original} after={current} />}
      <div class="actions">
        <Button onClick={onKeep}>{current ? 'Merge my edits and review' : 'Continue as a new item'}</Button>
        {current && <Button onClick={() => onDiscard(current)}>Discard my edits</Button>}
      </div>
    </div>
  )
}

function isDoubleClick(event: MouseEvent): boolean {
  return event.detail > 1
}

function viewFor(item: Item, wanted: View): View {
  return wanted === 'Form' && countDrafts(toDrafts(item)) > MAX_FORM_VALUES ? 'JSON' : wanted
}

function editingOf(table: Table, item: Item, view: View, hadEdits: boolean): Editing {
  const keys = keyNames(table)
  const emptyKey = Object.fromEntries(keys.map(name => [name, scalar(keyType(table, name), '')]))
  const drafts = toDrafts({ ...emptyKey, ...item }, keys)
  const content =
    view === 'Form'
      ? drafts
      : itemJson(toItem(withNumberKeys(table, drafts)), view === 'JSON' ? 'plain' : 'typed', keys)
  return { view, content, opened: content, hadEdits }
}

/** JSON has no empty number, so a numeric key that has not been entered yet is shown as 0. */
function withNumberKeys(table: Table, drafts: Draft[]): Draft[] {
  return drafts.map((draft, i) =>
    i < table.KeySchema.length && draft.type === 'N' && draft.text === '' ? { ...draft, text: '0' } : draft,
  )
}
