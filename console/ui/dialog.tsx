/** Modal dialogs, and the button that opens a form for one API request. */
import type { ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { parseJson } from '../../server/data/model/json.ts'
import type { FormValues } from '../model/types.ts'
import { Button, Form } from './controls.tsx'
import { useAction, useClient } from './hooks.ts'
import { JsonField } from './json-field.tsx'
import { type Children, Failure } from './layout.tsx'
import { mayDiscardEdits, unsavedEdits, useUnsavedEdit } from './unsaved.ts'

/** Escape closes the dialog, after a question if a component has called `useUnsavedEdit`. */
export function Dialog({
  title,
  isWide,
  onClose,
  children,
}: Children & { title: string; isWide?: boolean; onClose(): void }) {
  const element = useRef<HTMLDialogElement>(null)
  const id = useId()
  const [editsBehind] = useState(unsavedEdits)
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null
    element.current!.showModal()
    return () => queueMicrotask(() => opener?.focus())
  }, [])
  // Browsers let a page refuse only the first of several `cancel` events, so the key itself is handled.
  // The `close` event of `element.close()` can arrive after the next key, and would undo a reopening by that key.
  function closeOnEscape(event: KeyboardEvent): void {
    if (event.key !== 'Escape' || event.defaultPrevented || event.isComposing) return
    event.preventDefault()
    if (mayDiscardEdits(editsBehind)) onClose()
  }
  return (
    <dialog
      ref={element}
      class={isWide ? 'wide' : undefined}
      aria-labelledby={id}
      onKeyDown={closeOnEscape}
      onCancel={event => event.target === element.current && !mayDiscardEdits(editsBehind) && event.preventDefault()}
      onClose={onClose}
    >
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  )
}

type RequestInput = Record<string, unknown>

export type RequestProps = {
  title: string
  /** The text of the button that sends the request. */
  verb?: string
  /** The name of a DynamoDB operation, or a function that sends the request. */
  operation: string | ((input: RequestInput) => Promise<unknown>)
  input(values: FormValues): RequestInput
  onDone(input: RequestInput): void
  isDestructive?: boolean
  /** A request can be edited as JSON unless it is fixed or destructive. */
  isFixed?: boolean
  /** The fields begin with the current settings. Unchanged ones are not sent, because the API refuses some of them. */
  showsCurrent?: boolean
  children?: ComponentChildren | ((values: FormValues) => ComponentChildren)
}

/** The button shows `label`, or else the dialog's title. */
export function RequestButton({ label, look, ...props }: RequestProps & { label?: string; look?: string }) {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button class={look} aria-label={label && props.title} onClick={() => setOpen(true)}>
        {label ?? props.title}
      </Button>
      {isOpen && <RequestDialog {...props} onClose={() => setOpen(false)} />}
    </>
  )
}

function RequestDialog(props: RequestProps & { onClose(): void }) {
  const { title, verb = 'Save', operation, input, onDone, onClose, isDestructive, isFixed, children } = props
  const client = useClient()
  const action = useAction()
  const [json, setJson] = useState<string>()
  const [editsBehind] = useState(unsavedEdits)
  const [isEdited, setEdited] = useState(false)
  useUnsavedEdit(isEdited && !isDestructive)
  const unedited = useRef<FormValues>()
  function fieldsOf(values: FormValues): ComponentChildren {
    if (!isEdited) unedited.current = values
    return typeof children === 'function' ? children(values) : children
  }
  const showJson = (values: FormValues) => action.run(() => setJson(JSON.stringify(input(values), null, 2)))
  async function send(values: FormValues): Promise<void> {
    if (props.showsCurrent && !json && JSON.stringify(values) === JSON.stringify(unedited.current)) return onClose()
    const request = json ? parseJson<RequestInput>(values.json!) : input(values)
    await (typeof operation === 'string' ? client.call(operation, request) : operation(request))
    onClose()
    onDone(request)
  }
  return (
    <Dialog title={title} onClose={onClose}>
      <Form onEdit={() => setEdited(true)} onSubmit={values => action.run(() => send(values))}>
        {values => (
          <>
            {json && (
              <JsonField
                label="Request"
                name="json"
                initial={json}
                hint="Every parameter of the API is accepted here."
              />
            )}
            {!json && fieldsOf(values)}
            <div class="stack pinned">
              <Failure error={action.error} />
              <div class="actions footer">
                {!isDestructive && !isFixed && (
                  <Button class="quiet start" aria-disabled={Boolean(json)} onClick={() => json || showJson(values)}>
                    Edit as JSON
                  </Button>
                )}
                <Button onClick={() => mayDiscardEdits(editsBehind) && onClose()}>Cancel</Button>
                <Button type="submit" class={isDestructive ? 'danger' : 'primary'} aria-disabled={action.isBusy}>
                  {verb}
                </Button>
              </div>
            </div>
          </>
        )}
      </Form>
    </Dialog>
  )
}
