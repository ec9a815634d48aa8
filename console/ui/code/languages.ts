/** The grammar, completion and syntax check of each language of the code editor. */
import { type Completion, type CompletionContext, type CompletionResult, ifNotIn } from '@codemirror/autocomplete'
import { jsonLanguage } from '@codemirror/lang-json'
import { keywordCompletionSource, SQLDialect } from '@codemirror/lang-sql'
import type { Extension } from '@codemirror/state'
import { jsonTree } from '../../model/json-tree.ts'
import { statementProblem } from '../../model/statement-problem.ts'
import { problemOf, type TextProblem } from '../../model/text-problem.ts'
import type { CodeEditorProps } from './props.ts'

type Names = () => NonNullable<CodeEditorProps['completions']>
type Language = { support(names: Names): Extension; check(text: string): TextProblem | undefined }

const PARTIQL = SQLDialect.define({
  keywords:
    'select from where order by asc desc insert into value update set remove delete returning all modified old new ' +
    'and or not between in is missing exists',
  builtin: 'attribute_type begins_with contains list_append set_add set_delete size',
})

export const LANGUAGES: Record<CodeEditorProps['language'], Language> = {
  json: {
    support: names => [jsonLanguage, jsonLanguage.data.of({ autocomplete: memberNames(names) })],
    check: text => (text.trim() ? problemOf(() => jsonTree(text)) : undefined),
  },
  partiql: {
    support: names => [
      PARTIQL,
      PARTIQL.language.data.of({ autocomplete: keywordCompletionSource(PARTIQL, true) }),
      PARTIQL.language.data.of({
        autocomplete: ifNotIn(['String', 'LineComment', 'BlockComment'], identifiers(names)),
      }),
    ],
    check: statementProblem,
  },
}

function optionsOf(names: Names): Completion[] {
  return names().map(name => ({ boost: 1, ...(typeof name === 'string' ? { label: name } : name) }))
}

/** Completes a name after the quote that opens it. */
function memberNames(names: Names) {
  return (context: CompletionContext): CompletionResult | null => {
    const typed = context.matchBefore(/(?:^|[{,])\s*"[^"]*/)
    if (!typed || !context.tokenBefore(['PropertyName'])) return null
    const options = optionsOf(names).map(option => ({ apply: JSON.stringify(option.label).slice(1, -1), ...option }))
    return { from: typed.from + typed.text.indexOf('"') + 1, options }
  }
}

/** Completes a name or a path. Within double quotes, the label is inserted as it is. */
function identifiers(names: Names) {
  return (context: CompletionContext): CompletionResult | null => {
    const quoted = context.tokenBefore(['QuotedIdentifier'])
    if (quoted && /^"[^"]*$/.test(quoted.text))
      return { from: quoted.from + 1, options: optionsOf(names).map(option => ({ ...option, apply: undefined })) }
    const typed = context.matchBefore(/[A-Za-z_][\w.]*/)
    return typed || context.explicit ? { from: typed?.from ?? context.pos, options: optionsOf(names) } : null
  }
}
