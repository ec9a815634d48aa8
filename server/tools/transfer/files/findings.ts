/** Tells the user which types the columns of a file have got. */
import type { CsvPreview } from '../../../data/item-files/csv-items.ts'
import { quoted } from '../../../data/item-files/options.ts'

const SHOWN_COLUMNS = 100

export function describeColumns({ columns }: CsvPreview): string {
  const used = columns.filter(({ type }) => type !== undefined)
  const shown = used.slice(0, SHOWN_COLUMNS).map(({ name, type, note }) => {
    return `${/^[\p{L}\p{N}_.-]{1,50}$/u.test(name) ? name : quoted(name)} ${type}${note ? ` (${note})` : ''}`
  })
  return `The columns are ${shown.join(', ')}${used.length > SHOWN_COLUMNS ? ' and more' : ''}.`
}
