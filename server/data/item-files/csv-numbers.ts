/** Reads numbers as spreadsheets write them: with a decimal point or comma, and with or without grouped digits. */
import type { DecimalMark } from './options.ts'

/** Longer texts are not numbers. This leaves room for 126 digits and their grouping. */
const MAX_LENGTH = 200
const PATTERNS = { '.': patternFor('\\.', ','), ',': patternFor(',', '.') }

/** An exponent needs a sign or a fraction, because `12E34` is more often a code. */
function patternFor(mark: string, group: string): RegExp {
  const grouped = `[1-9]\\d{0,2}([${group}'’ \\u00a0\\u202f])\\d{3}(?:\\1\\d{3})*`
  const plain = `\\d+(?:[eE][+-]\\d+)?|\\d*${mark}\\d+(?:[eE][+-]?\\d+)?`
  return new RegExp(`^[+−-]?(?:${plain}|${grouped}(?:${mark}\\d+)?)$`)
}

/** Returns the number with a decimal point and without grouping, or undefined if the text is none with this mark. */
export function numberIn(text: string, mark: DecimalMark): string | undefined {
  const match = text.length > MAX_LENGTH ? null : PATTERNS[mark].exec(text)
  if (!match) return undefined
  const ungrouped = match[1] ? text.replaceAll(match[1], '') : text
  return ungrouped.replace(',', '.').replace('−', '-')
}

/** Returns the decimal mark if the text shows it, as `1,5` and `1,234.5` do, but not `1,234` or `192.168.100.200`. */
export function markShownBy(text: string): DecimalMark | undefined {
  const point = numberIn(text, '.')
  const comma = numberIn(text, ',')
  if (comma === undefined && point !== undefined && text.includes('.')) return '.'
  return point === undefined && comma !== undefined && text.includes(',') ? ',' : undefined
}

/** Rewrites the forms of accountants and East Asian keyboards: `(1.5)`, `1.5-` and full-width digits. */
export function inUsualForm(text: string): string {
  if (text.length > MAX_LENGTH) return text
  const narrow = text.replace(/[＋-９]/g, character => character.normalize('NFKC'))
  return narrow.replace(/^\((.+)\)$|^(.+)-$/, '-$1$2')
}

/** Recognizes what people, programs and failed formulas write where a number is missing. */
export function isPlaceholder(text: string): boolean {
  return /^([-–—?]|n\/?a|nan|null|none|\\n|[+-]?inf(inity)?|#n\/a|#[a-z/0]{3,8}[!?])$/i.test(text)
}

/** Spreadsheets show long numbers as `1.23457E+15`, and save them as they show them. */
export function isRounded(text: string): boolean {
  return /^\d[.,]\d{1,5}E\+[1-3]\d$/.test(text)
}
