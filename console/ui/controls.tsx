/** Form controls. They are native elements, which brings keyboard and screen reader support. */
import type { ComponentChildren, ComponentProps } from 'preact'
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { FormValues } from '../model/types.ts'
import type { Children } from './layout.tsx'
import { usePresence } from './presence.ts'

type Labelled = { label: string; hint?: string }

export function Button(props: ComponentProps<'button'>) {
  return <button type="button" {...props} />
}

function Field({ label, hint, control }: Labelled & { control(attributes: object): ComponentChildren }) {
  const id = useId()
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {control({ id, 'aria-describedby': hint && `${id}-hint` })}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  )
}

export function Input({ label, hint, ...props }: Labelled & ComponentProps<'input'>) {
  // The browser's message about a pattern covers the hint, but includes the title.
  const title = props.pattern ? hint : undefined
  return (
    <Field label={label} hint={hint} control={ids => <input spellcheck={false} title={title} {...ids} {...props} />} />
  )
}

/** The labels by value. A list of pairs keeps its order even if the values look like numbers. */
type Choices = Record<string, string> | [string, string][]

export function Options({ options }: { options: Choices }) {
  const pairs = Array.isArray(options) ? options : Object.entries(options)
  return (
    <>
      {pairs.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </>
  )
}

type SelectProps = Labelled & { name?: string; options: Choices; initial?: string; onSelect?(value: string): void }

export function Select({ label, hint, name, options, initial, onSelect }: SelectProps) {
  const element = useRef<HTMLSelectElement>(null)
  useLayoutEffect(() => {
    if (initial !== undefined) element.current!.value = initial
  }, [initial])
  const control = (ids: object) => (
    <select {...ids} ref={element} name={name} onInput={event => onSelect?.(event.currentTarget.value)}>
      <Options options={options} />
    </select>
  )
  return <Field label={label} hint={hint} control={control} />
}

export function Checkbox({ label, ...props }: { label: string } & ComponentProps<'input'>) {
  return (
    <label class="checkbox">
      <input type="checkbox" {...props} />
      {label}
    </label>
  )
}

type SegmentsProps<T> = { label: string; options: readonly T[]; value: T; onSelect(value: NoInfer<T>): void }

export function Segments<T extends string>({ label, options, value, onSelect }: SegmentsProps<T>) {
  return (
    <fieldset class="segments" aria-label={label}>
      {options.map(option => (
        <Button key={option} aria-pressed={option === value} onClick={() => option !== value && onSelect(option)}>
          {option}
        </Button>
      ))}
    </fieldset>
  )
}

type FormProps = {
  onSubmit(values: FormValues, form: HTMLFormElement): void
  onEdit?(): void
  children(values: FormValues): ComponentChildren
}

/** The fields keep their own values. `children` gets them to decide which other fields to show. */
export function Form({ onSubmit, onEdit, children }: FormProps) {
  const form = useRef<HTMLFormElement>(null)
  const [values, setValues] = useState<FormValues>({})
  /** Spaces around a typed name cannot be seen, so they are dropped. A value that the user has not changed stays. */
  function read(): FormValues {
    const data = new FormData(form.current!)
    for (const { type, name, value, defaultValue } of form.current!.querySelectorAll('input'))
      if (type === 'text' && data.has(name) && value !== defaultValue) data.set(name, value.trim())
    return Object.fromEntries(data) as FormValues
  }
  function update(): void {
    const current = read()
    if (JSON.stringify(current) !== JSON.stringify(values)) setValues(current)
  }
  function submit(event: Event): void {
    event.preventDefault()
    onSubmit(read(), form.current!)
  }
  function edit(): void {
    update()
    onEdit?.()
  }
  useLayoutEffect(update)
  return (
    <form ref={form} class="stack" autocomplete="off" onInput={edit} onSubmit={submit}>
      {children(values)}
    </form>
  )
}

export function Row({ children }: Children) {
  return <div class="row">{children}</div>
}

export function Pager({ page, hasNext, onTurn }: { page: number; hasNext: boolean; onTurn(page: number): void }) {
  // A button with `disabled` would lose the focus while the next page loads.
  return (
    <div class="actions">
      <Button aria-disabled={page === 0} onClick={() => page > 0 && onTurn(page - 1)}>
        Previous
      </Button>
      <span class="muted">Page {page + 1}</span>
      <Button aria-disabled={!hasNext} onClick={() => hasNext && onTurn(page + 1)}>
        Next
      </Button>
    </div>
  )
}

export function LiveSwitch({ isLive, onChange }: { isLive: boolean; onChange(isLive: boolean): void }) {
  const isRunning = usePresence() && isLive
  return (
    <>
      <span class={`badge ${isRunning ? 'good' : 'warn'}`}>{isRunning ? 'Live' : 'Paused'}</span>
      <Button onClick={() => onChange(!isLive)}>{isLive ? 'Pause' : 'Resume'}</Button>
    </>
  )
}
