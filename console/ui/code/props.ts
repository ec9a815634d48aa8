import type { TextProblem } from '../../model/text-problem.ts'

export type CodeEditorProps = {
  /** The name for screen readers. */
  label: string
  language: 'json' | 'partiql'
  value: string
  onInput(text: string): void
  /** Ctrl+Enter or Cmd+Enter calls this. Without it, they submit the form that contains the editor. */
  onSubmit?(): void
  /** Finds a mistake while the user types. It replaces the check of the language's syntax. */
  check?(text: string): TextProblem | undefined
  /** Why the current text was refused. A TextError moves the cursor to its position. */
  error?: Error
  /** Names to complete. `apply` is inserted in place of the label, and `detail` is shown beside it. */
  completions?: (string | { label: string; apply?: string; detail?: string })[]
  placeholder?: string
  /** The editor has at least `rows` lines, and scrolls when it has more than `maxRows`. */
  rows?: number
  maxRows?: number
  autofocus?: boolean
}
