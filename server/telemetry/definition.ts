/** The definition of a metric. Its values are read only during a scrape. `npm run docs` lists all definitions. */
import type { Histogram } from '../base/load/histogram.ts'

/** The label `table` holds a qualified name, which is printed as the labels `table` and `account`. */
export type Reading<V> = { labels?: Readonly<Record<string, string>>; value: V }
export type Readings<V> = Iterable<Reading<V>> | Promise<Iterable<Reading<V>>>

type Described = {
  name: string
  help: string
  labels?: readonly string[]
  /** How the values of several processes are combined. The default is their sum. */
  merge?: 'max'
}

export type Definition =
  | (Described & { kind: 'counter' | 'gauge'; read(): Readings<number> })
  | (Described & { kind: 'histogram'; read(): Readings<Histogram> })

/** Returns a function that defines counters with the same labels. `select` picks a counter's value for `read`. */
export function counters<Select>(labels: string[], read: (select: Select) => Readings<number>) {
  return (name: string, help: string, select: Select): Definition => ({
    name,
    help,
    kind: 'counter',
    labels,
    read: () => read(select),
  })
}
