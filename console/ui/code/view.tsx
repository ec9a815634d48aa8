/** Connects CodeMirror to the properties of `CodeEditor`. */
import { acceptCompletion, autocompletion, closeBrackets, closeBracketsKeymap } from '@codemirror/autocomplete'
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { bracketMatching, indentOnInput } from '@codemirror/language'
import { type Diagnostic, linter, lintKeymap, setDiagnostics } from '@codemirror/lint'
import type { Extension } from '@codemirror/state'
import { EditorView, keymap, lineNumbers, placeholder } from '@codemirror/view'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { placeOf, TextError } from '../../model/text-problem.ts'
import { LANGUAGES } from './languages.ts'
import type { CodeEditorProps } from './props.ts'
import { THEME } from './theme.ts'

const CHECK_DELAY_MS = 500

export function CodeView(props: CodeEditorProps) {
  const { label, language, value, error, rows = 3, maxRows = 20 } = props
  const host = useRef<HTMLDivElement>(null)
  const editor = useRef<EditorView>()
  const latest = useRef(props)
  latest.current = props
  /** The text in the editor. */
  const shown = useRef(value)
  const [note, setNote] = useState('')

  function diagnose(view: EditorView): Diagnostic[] {
    const problem = (latest.current.check ?? LANGUAGES[language].check)(shown.current)
    setNote(problem ? `${placeOf(shown.current, problem.from)}: ${problem.message}` : '')
    if (!problem) return []
    const [from, to] = [problem.from, problem.to].map(offset => Math.min(offset, view.state.doc.length))
    return [{ severity: 'error', message: problem.message, from: from!, to: to! }]
  }
  function submit(): boolean {
    if (latest.current.onSubmit) latest.current.onSubmit()
    else host.current!.closest('form')?.requestSubmit()
    return true
  }

  useLayoutEffect(() => {
    // The content security policy forbids style elements. In a shadow root, CodeMirror needs none.
    const root = host.current!.shadowRoot ?? host.current!.attachShadow({ mode: 'open' })
    const extensions: Extension = [
      keymap.of([
        { key: 'Ctrl-Enter', run: submit },
        { key: 'Meta-Enter', run: submit },
        { key: 'Tab', run: acceptCompletion },
        ...closeBracketsKeymap,
        ...defaultKeymap,
        ...historyKeymap,
        ...lintKeymap,
      ]),
      LANGUAGES[language].support(() => latest.current.completions ?? []),
      language === 'json' ? lineNumbers() : [],
      [history(), indentOnInput(), bracketMatching(), closeBrackets(), autocompletion({ icons: false })],
      [THEME, EditorView.lineWrapping, props.placeholder ? placeholder(props.placeholder) : []],
      linter(diagnose, { delay: CHECK_DELAY_MS }),
      EditorView.domEventHandlers({ beforeinput: replaceSelection }),
      EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (!docChanged) return
        shown.current = state.doc.toString()
        if (shown.current !== latest.current.value) latest.current.onInput(shown.current)
      }),
    ]
    shown.current = value
    const view = new EditorView({ root, parent: root, doc: value, extensions })
    if (props.autofocus) view.focus()
    editor.current = view
    return () => view.destroy()
  }, [label, language])

  useLayoutEffect(() => {
    const view = editor.current!
    if (value !== shown.current) view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: value } })
  }, [value])

  useLayoutEffect(() => {
    const view = editor.current!
    if (error || note) view.dispatch(setDiagnostics(view.state, diagnose(view)))
    if (!(error instanceof TextError)) return
    view.dispatch({ selection: { anchor: Math.min(error.problem.from, view.state.doc.length) }, scrollIntoView: true })
    view.focus()
  }, [error])

  return (
    <div class="field">
      <div ref={host} style={{ '--rows': rows, '--max-rows': maxRows }} />
      <small aria-live="polite" style={{ color: 'var(--bad)' }}>
        {note}
      </small>
    </div>
  )
}

/** When Chromium itself replaces a selection, it adds style attributes, which violate the content security policy. */
function replaceSelection({ inputType, data }: InputEvent, view: EditorView): boolean {
  if (inputType !== 'insertText' || data === null) return false
  // The browser may not have reported its latest selection yet.
  document.dispatchEvent(new Event('selectionchange'))
  if (view.state.selection.main.empty) return false
  view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true })
  return true
}
