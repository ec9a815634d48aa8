/** The rows of the item editor. Maps, lists and sets contain rows of their own. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { type Draft, hasMembers, memberType, newDraft, withText, withType } from '../../model/draft.ts'
import { plural } from '../../model/format.ts'
import { type Path, pathText } from '../../model/item-check.ts'
import type { ValueType } from '../../model/types.ts'
import { TYPE_NAMES } from '../../model/values.ts'
import { Button, Options } from '../../ui/controls.tsx'

const PLACEHOLDERS: Partial<Record<ValueType, string>> = { S: 'Text', N: 'Number', B: 'Base64' }

type ListProps = {
  drafts: Draft[]
  /** The type and path of the value that contains the rows. */
  container?: ValueType
  path?: Path
  /** The path of a value that is wrong, as text. */
  invalid?: string
  /** The first `keyCount` rows are key attributes. Their values are read-only once the item is stored. */
  keyCount?: number
  isStored?: boolean
  onChange(drafts: Draft[]): void
}

export function Attributes({
  drafts,
  container = 'M',
  path = [],
  invalid,
  keyCount = 0,
  isStored,
  onChange,
}: ListProps) {
  const list = useRef<HTMLDivElement>(null)
  const focusNext = useRef<string>()
  useLayoutEffect(() => {
    if (focusNext.current) list.current!.querySelector<HTMLElement>(focusNext.current)?.focus()
    focusNext.current = undefined
  })
  function add(): void {
    focusNext.current = ':scope > div:last-of-type :is(input, textarea)'
    onChange([...drafts, newDraft(memberType(container) ?? 'S')])
  }
  function remove(i: number): void {
    focusNext.current = ':scope > button'
    onChange(drafts.toSpliced(i, 1))
  }
  const addLabel = container === 'M' ? 'Add attribute' : 'Add element'
  return (
    <div ref={list} class="attributes">
      {drafts.map((draft, i) => (
        <Attribute
          key={draft.id}
          draft={{ ...draft, type: memberType(container) ?? draft.type }}
          container={container}
          path={[...path, container === 'M' ? draft.name : i]}
          invalid={invalid}
          isKey={i < keyCount}
          isStored={isStored}
          onChange={changed => onChange(drafts.with(i, changed))}
          onRemove={() => remove(i)}
        />
      ))}
      <Button
        class="link start"
        aria-label={path.length > 0 ? `${addLabel} to ${pathText(path)}` : undefined}
        onClick={add}
      >
        {addLabel}
      </Button>
    </div>
  )
}

type RowProps = {
  draft: Draft
  container: ValueType
  path: Path
  invalid?: string
  isKey: boolean
  isStored?: boolean
  onChange(draft: Draft): void
  onRemove(): void
}

function Attribute(props: RowProps) {
  const { draft, container, path, invalid, isKey, onChange, onRemove } = props
  const label = pathText(path)
  const [isOpen, setOpen] = useState(!draft.isFoldable)
  const hasInvalidMember = invalid?.startsWith(`${label}[`) ?? false
  useLayoutEffect(() => {
    if (hasInvalidMember) setOpen(true)
  }, [hasInvalidMember])
  return (
    <div>
      <div class="attribute">
        {container === 'M' && (
          <input
            aria-label={`Name of ${label}`}
            aria-invalid={invalid === label && draft.name === ''}
            placeholder="Name"
            spellcheck={false}
            value={draft.name}
            disabled={isKey}
            onInput={event => onChange({ ...draft, name: event.currentTarget.value })}
          />
        )}
        {!memberType(container) && (
          <select
            aria-label={`Type of ${label}`}
            value={draft.type}
            disabled={isKey}
            onInput={event => onChange(withType(draft, event.currentTarget.value as ValueType))}
          >
            <Options options={TYPE_NAMES} />
          </select>
        )}
        <div class="attribute-value">
          <ValueField {...props} />
          {draft.isFoldable && hasMembers(draft.type) && (
            <Button class="link" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
              {isOpen ? 'Hide' : 'Show'} {plural(draft.members.length, 'element')}
            </Button>
          )}
        </div>
        {isKey ? (
          <small>Key</small>
        ) : (
          <Button class="quiet" aria-label={`Remove ${label}`} onClick={onRemove}>
            ×
          </Button>
        )}
      </div>
      {draft.name !== draft.name.trim() && container === 'M' && <small>The name begins or ends with a space.</small>}
      {isKey && draft.type === 'S' && draft.text !== draft.text.trim() && (
        <small>The key begins or ends with a space.</small>
      )}
      {hasMembers(draft.type) && (isOpen || hasInvalidMember) && (
        <Attributes
          drafts={draft.members}
          container={draft.type}
          path={path}
          invalid={invalid}
          onChange={members => onChange({ ...draft, members })}
        />
      )}
    </div>
  )
}

function ValueField({ draft, path, invalid, isKey, isStored, onChange }: RowProps) {
  if (hasMembers(draft.type) || draft.type === 'NULL') return null
  const common = {
    'aria-label': `Value of ${pathText(path)}`,
    'aria-invalid': invalid === pathText(path) && path.at(-1) !== '',
    value: draft.text,
    onInput: (event: { currentTarget: { value: string } }) => onChange(withText(draft, event.currentTarget.value)),
  }
  if (draft.type === 'BOOL')
    return (
      <select {...common}>
        <Options options={{ true: 'true', false: 'false' }} />
      </select>
    )
  return (
    <textarea
      {...common}
      rows={1}
      onKeyDown={isKey || draft.type !== 'S' ? submitOnEnter : undefined}
      spellcheck={false}
      placeholder={PLACEHOLDERS[draft.type]}
      required={isKey}
      readOnly={isKey && isStored}
      autofocus={isKey && !isStored}
    />
  )
}

/** A line break in a key or a number is rarely intended. Shift+Enter still types one. */
function submitOnEnter(event: KeyboardEvent & { currentTarget: HTMLTextAreaElement }): void {
  if (event.key !== 'Enter' || event.shiftKey || event.ctrlKey || event.metaKey || event.isComposing) return
  event.preventDefault()
  event.currentTarget.form!.requestSubmit()
}
