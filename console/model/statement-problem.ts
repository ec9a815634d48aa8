/** Finds the first mistake in a PartiQL statement, with the server's own parser. */
import { syntaxError } from '../../server/data/partiql/statement.ts'
import type { TextProblem } from './text-problem.ts'

const CLOSERS: Record<string, string> = { '(': ')', '[': ']', '{': '}', '<<': '>>' }
const UNCLOSED: Record<string, string> = { "'": 'string', '"': 'name', '/*': 'comment' }
const DELIMITER = /--.*|\/\*[\s\S]*?\*\/|'[^']*'|"[^"]*"|\/\*|<<|>>|['"()[\]{}]/g
/** These parts of DynamoDB's messages say nothing beside a mark in the text. */
const REDUNDANT = /^Statement wasn't well formed, can't be processed: | at \d+:\d+:\d+$/g

export function statementProblem(statement: string): TextProblem | undefined {
  return statement.trim() ? (unbalanced(statement) ?? refused(statement)) : undefined
}

function refused(statement: string): TextProblem | undefined {
  const error = syntaxError(statement)
  if (!error) return undefined
  const { kind, text, start, end } = error.token
  if (kind === 'symbol' && /^[\p{L}\p{M}\p{N}]$/u.test(text))
    return { message: `Put a name with ${text} in double quotes, and a string in single quotes.`, from: start, to: end }
  const detail = error.message.replace(REDUNDANT, '') || 'This is not supported'
  const isCutShort = kind === 'end' && /^(?:Unexpected|Missing)/.test(detail)
  return { message: isCutShort ? 'The statement is incomplete.' : detail.replace(/\.?$/, '.'), from: start, to: end }
}

/** Finds a quote, comment or bracket that is not closed or not opened. The parser would notice that only later. */
function unbalanced(statement: string): TextProblem | undefined {
  const open: RegExpExecArray[] = []
  const at = (found: RegExpExecArray, message: string) => ({
    message,
    from: found.index,
    to: found.index + found[0].length,
  })
  for (const found of statement.matchAll(DELIMITER)) {
    const [text] = found
    if (text in UNCLOSED) return at(found, `This ${UNCLOSED[text]} is not closed.`)
    if (text in CLOSERS) open.push(found)
    else if (Object.values(CLOSERS).includes(text)) {
      const expected = CLOSERS[open.pop()?.[0] ?? '']
      if (text !== expected) return at(found, expected ? `Expected ${expected} here.` : `This ${text} closes nothing.`)
    }
  }
  const last = open.at(-1)
  return last && at(last, `This ${last[0]} is not closed.`)
}
