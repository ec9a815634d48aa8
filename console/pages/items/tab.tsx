/** Finds items, shows them page by page, and opens them in the editor. */
import { useState } from 'preact/hooks'
import { getItem, nextRequest } from '../../api/items.ts'
import { number, plural, shortened } from '../../model/format.ts'
import { buildQuery, isSelect, selectedTable } from '../../model/query.ts'
import { keyNames, keyOf } from '../../model/schema.ts'
import type { ApiRequest, Item, ItemPage, Table, Value } from '../../model/types.ts'
import { attribute, cellText, columnsOf, keyText, literal, TYPE_NAMES, typeOf } from '../../model/values.ts'
import { Button, Pager } from '../../ui/controls.tsx'
import { useAction, useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Card, type Column, Failure, Grid } from '../../ui/layout.tsx'
import type { TabProps } from '../table/page.tsx'
import { ItemEditor } from './editor.tsx'
import { QueryBuilder } from './query-builder.tsx'

const MAX_COLUMNS = 50
const MAX_CELL_LENGTH = 200

export function ItemsTab({ table, onChange }: TabProps) {
  const client = useClient()
  const action = useAction()
  const [requests, setRequests] = useState([buildQuery(table, 'Scan', {})])
  const [editing, setEditing] = useState<{ item?: Item }>()
  const [message, setMessage] = useState('')
  const request = requests.at(-1)!
  const page = useLoad(() => client.call<ItemPage>(request.operation, request.input), [request])
  const next = page.data && nextRequest(request, page.data)
  const statement = request.input.Statement as string | undefined
  const isEditable = statement === undefined || selectedTable(statement) === table.TableName

  function refresh(text = ''): void {
    setMessage(text)
    page.reload()
    onChange()
  }
  function show(pages: ApiRequest[]): void {
    setMessage('')
    setRequests(pages)
  }
  /** A statement that may write is sent once and never becomes the request that Refresh repeats. */
  async function run(query: ApiRequest): Promise<void> {
    const text = query.input.Statement as string | undefined
    if (text === undefined || isSelect(text)) return show([query])
    const { Items = [] } = await client.call<ItemPage>(query.operation, { Statement: text })
    refresh(`The statement was executed. ${shortened(Items.map(M => literal({ M })).join(), MAX_CELL_LENGTH)}`)
  }
  /** The row may be old or come from an index, so the whole item is read. */
  async function open(key: Item): Promise<void> {
    const item = await getItem(client, table, key)
    if (item) setEditing({ item })
    else refresh('That item no longer exists.')
  }
  const actions = (
    <>
      <Button onClick={() => refresh()}>Refresh</Button>
      <Button class="primary" onClick={() => setEditing({})}>
        Create item
      </Button>
    </>
  )
  return (
    <>
      <QueryBuilder table={table} onRun={run} />
      <Card
        title="Items"
        actions={actions}
        note={<span role="status">{message || (page.data ? summary(page.data) : '…')}</span>}
      >
        <Failure error={action.error} />
        <Await loaded={page}>
          {({ Items = [] }) => (
            <ItemGrid
              table={table}
              items={Items}
              onOpen={isEditable ? key => action.run(() => open(key)) : undefined}
              empty={next ? 'Nothing on this page matches, but the next pages may.' : 'No items to show.'}
            />
          )}
        </Await>
        {(next || requests.length > 1) && (
          <Pager
            page={requests.length - 1}
            hasNext={next !== undefined}
            onTurn={to => show([...requests, next!].slice(0, to + 1))}
          />
        )}
      </Card>
      {editing && (
        <ItemEditor table={table} item={editing.item} onDone={refresh} onClose={() => setEditing(undefined)} />
      )}
    </>
  )
}

function summary({ Items = [], ScannedCount = 0, ConsumedCapacity }: ItemPage): string {
  const scanned = ScannedCount > Items.length ? ` of ${number(ScannedCount)} read` : ''
  const cost = ConsumedCapacity ? ` · ${plural(ConsumedCapacity.CapacityUnits, 'read unit')}` : ''
  return plural(Items.length, 'item') + scanned + cost
}

function ItemGrid({
  table,
  items,
  empty,
  onOpen,
}: {
  table: Table
  items: Item[]
  empty: string
  onOpen?(key: Item): void
}) {
  const names = columnsOf(items, keyNames(table))
  const columns = names
    .slice(0, MAX_COLUMNS)
    .map((name): Column<Item> => [shortened(name, 60), item => <Cell value={attribute(item, name)} />])
  function editButton(item: Item) {
    const key = keyOf(table, item)
    return (
      key && (
        <Button class="link" aria-label={`Edit ${keyText(key)}`} onClick={() => onOpen!(key)}>
          Edit
        </Button>
      )
    )
  }
  return (
    <div class={onOpen && 'item-grid'}>
      <Grid label="Items" rows={items} empty={empty} columns={onOpen ? [['Item', editButton], ...columns] : columns} />
      {names.length > MAX_COLUMNS && <p class="muted">Open an item to see more than {MAX_COLUMNS} attributes.</p>}
    </div>
  )
}

function Cell({ value }: { value: Value | undefined }) {
  if (!value) return null
  const type = typeOf(value)
  return (
    <span class="value" data-type={type} title={TYPE_NAMES[type]}>
      {shortened(cellText(value), MAX_CELL_LENGTH)}
    </span>
  )
}
