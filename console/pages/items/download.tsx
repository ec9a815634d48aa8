/** The dialog that saves the result of a search as a file. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { FILE_FORMATS, type Progress, readAll, saveItems } from '../../api/files.ts'
import { plural } from '../../model/format.ts'
import type { ItemRow } from '../../model/grid.ts'
import { buildQuery } from '../../model/query.ts'
import type { FormValues, Item, Table } from '../../model/types.ts'
import { Button, Checkbox, Form, Select } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/dialog.tsx'
import { useAction, useClient } from '../../ui/hooks.ts'
import { Failure } from '../../ui/layout.tsx'
import type { Arrangement } from './grid/arrangement.ts'
import type { Shown } from './search/state.ts'

type Props = { table: Table; shown: Shown; arrangement: Arrangement; selected: ItemRow[]; onClose(): void }

export function DownloadResult({ table, shown, arrangement, selected, onClose }: Props) {
  const { sorted, columns, allColumns } = arrangement
  const client = useClient()
  const action = useAction()
  const [progress, report] = useState<Progress>()
  const controller = useRef(new AbortController()).current
  useLayoutEffect(() => () => controller.abort(), [])
  const scopes = {
    ...(selected.length > 0 && { selected: `The ${plural(selected.length, 'selected item')}` }),
    ...(shown.result.state !== 'complete' && { all: 'All that match the search' }),
    loaded: `The ${plural(sorted.length, 'loaded item')}`,
  }
  function itemsOf(scope: string): Item[] | Promise<Item[]> {
    if (scope !== 'all') return (scope === 'selected' ? selected : sorted).map(row => row.item)
    const { operation, input } = buildQuery(table, shown.search)
    const request = { operation, input: { ...input, Limit: undefined } }
    return readAll({ client, table, report, signal: controller.signal }, request)
  }
  async function download({ scope, format, onlyShown }: FormValues): Promise<void> {
    const names = new Set(columns.map(column => String(column.path?.[0] ?? column.name)))
    const shownPart = (item: Item) => Object.fromEntries(Object.entries(item).filter(([name]) => names.has(name)))
    const items = await itemsOf(scope!)
    saveItems(table, onlyShown ? items.map(shownPart) : items, format!, [...names])
    onClose()
  }
  return (
    <Dialog title="Download the result" onClose={onClose}>
      <Form onSubmit={values => action.run(() => download(values))}>
        {() => (
          <>
            <Select label="Items" name="scope" options={scopes} />
            <Select label="Format" name="format" options={FILE_FORMATS} />
            {columns.length < allColumns.length && <Checkbox label="Only the shown columns" name="onlyShown" />}
            <Failure error={action.error} />
            <div class="actions footer">
              <span class="start" role="status">
                {action.isBusy && progress?.text}
              </span>
              <Button onClick={onClose}>Cancel</Button>
              <Button type="submit" class="primary" aria-disabled={action.isBusy}>
                Download
              </Button>
            </div>
          </>
        )}
      </Form>
    </Dialog>
  )
}
