/** Prints metrics in the text format of Prometheus. A table has about twenty lines per operation. */
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Histogram } from '../base/load/histogram.ts'
import { DEFAULT_ACCOUNT, parseQualifiedName } from '../data/model/account.ts'
import type { Definition, Reading } from './definition.ts'

/** The event loop gets a turn after this many readings. */
const READINGS_AT_ONCE = 200

export async function textOf(definitions: Definition[]): Promise<string> {
  const lines: string[] = []
  let readings = 0
  for (const definition of definitions) {
    const { name, help, kind } = definition
    lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${kind}`)
    for (const reading of await definition.read()) {
      print(lines, name, reading)
      if (++readings % READINGS_AT_ONCE === 0) await nextTurn()
    }
  }
  return `${lines.join('\n')}\n`
}

function print(lines: string[], name: string, { labels = {}, value }: Reading<number | Histogram>): void {
  const pairs = Object.entries(withAccount(labels)).map(([label, text]) => `${label}="${escaped(text)}"`)
  if (typeof value === 'number') lines.push(`${name}${braced(pairs.join())} ${value}`)
  else printHistogram(lines, name, pairs.join(), value)
}

/** Splits a qualified table name. The series of the default account have no `account` label. */
function withAccount(labels: Record<string, string>): Record<string, string> {
  const { account, name } = parseQualifiedName(labels.table ?? '')
  return account === DEFAULT_ACCOUNT ? labels : { ...labels, table: name, account }
}

/** The buckets are cumulative. */
function printHistogram(lines: string[], name: string, labels: string, histogram: Histogram): void {
  const prefix = labels === '' ? '' : `${labels},`
  let sum = 0
  for (const [i, count] of histogram.counts.entries()) {
    sum += count
    lines.push(`${name}_bucket{${prefix}le="${histogram.bounds[i] ?? '+Inf'}"} ${sum}`)
  }
  lines.push(`${name}_sum${braced(labels)} ${histogram.sum}`, `${name}_count${braced(labels)} ${histogram.count}`)
}

function braced(labels: string): string {
  return labels === '' ? '' : `{${labels}}`
}

function escaped(text: string): string {
  return text.replace(/[\\"\n]/g, character => (character === '\n' ? '\\n' : `\\${character}`))
}
