/** An editor for JSON and PartiQL. CodeMirror is fetched when an editor is first shown. */
import type { CodeEditorProps } from './code/props.ts'
import { lazy } from './layout.tsx'

export const CodeEditor = lazy<CodeEditorProps>(async () => (await import('./code/view.tsx')).CodeView)
