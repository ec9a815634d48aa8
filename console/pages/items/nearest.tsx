/** Shows the items that are nearest to one item, in each vector index that contains it. */
import { keyNames, keyOf } from '../../model/schema.ts'
import type { Item, Table, VectorIndex } from '../../model/types.ts'
import { attribute, cellText, columnsOf, keyText } from '../../model/values.ts'
import { Button } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/dialog.tsx'
import { useAction, useClient, useLoad } from '../../ui/hooks.ts'
import { Await, type Column, Failure, Grid } from '../../ui/layout.tsx'

const SHOWN = 20
const MAX_COLUMNS = 5
const MAX_CHARACTERS = 80
const SCORES = { COSINE: 'Cosine distance', EUCLIDEAN: 'Distance', DOT_PRODUCT: 'Dot product' }

type Result = { Item: Item; Score: number }
/** `onOpen` shows the item with this key in the editor. */
type Props = { table: Table; item: Item; onOpen(key: Item): Promise<void> }
type Answer = { SearchResults: Result[]; CutShort?: boolean }

/** Returns the indexes in which the item can be the origin of a search. */
export function searchableIndexes(table: Table, item: Item): VectorIndex[] {
  return (table.VectorIndexes ?? []).filter(index => {
    const hash = hashOf(index)
    const hasVector = attribute(item, index.VectorAttribute.AttributeName)?.L?.length === index.Dimensions
    return index.IndexStatus === 'ACTIVE' && hasVector && (hash === undefined || attribute(item, hash))
  })
}

export function NearestDialog({ table, item, onOpen, onClose }: Props & { onClose(): void }) {
  return (
    <Dialog title={`Items nearest to ${keyText(keyOf(table, item)!)}`} isWide onClose={onClose}>
      <div class="stack">
        {searchableIndexes(table, item).map(index => (
          <Nearest key={index.IndexName} table={table} item={item} index={index} onOpen={onOpen} />
        ))}
        <div class="actions footer">
          <Button onClick={onClose}>Close</Button>
        </div>
      </div>
    </Dialog>
  )
}

function Nearest({ table, item, index, onOpen }: Props & { index: VectorIndex }) {
  const action = useAction()
  const client = useClient()
  const { IndexName } = index
  const hash = hashOf(index)
  const request = {
    TableName: table.TableName,
    IndexName,
    SearchVector: attribute(item, index.VectorAttribute.AttributeName)!.L,
    TopK: SHOWN + 1,
    AllowPartialResults: true,
    ...(hash !== undefined && {
      SearchConditionExpression: '#hash = :hash',
      ExpressionAttributeNames: { '#hash': hash },
      ExpressionAttributeValues: { ':hash': attribute(item, hash) },
    }),
  }
  const loaded = useLoad(() => client.call<Answer>('SearchVectors', request), [IndexName])
  const identity = (other: Item) => JSON.stringify(keyOf(table, other))
  function link({ Item }: Result) {
    const key = keyOf(table, Item)!
    return (
      <Button class="link" aria-label={`Open ${keyText(key)}`} onClick={() => action.run(() => onOpen(key))}>
        Open
      </Button>
    )
  }
  return (
    <>
      <h3>{hash === undefined ? IndexName : `${IndexName}, with the same ${hash}`}</h3>
      <Failure error={action.error} />
      {loaded.data?.CutShort && (
        <p class="notice warn" role="status">
          The search reached its time limit, so nearer items may exist.
        </p>
      )}
      <Await loaded={loaded}>
        {({ SearchResults }) => {
          const rows = SearchResults.filter(({ Item }) => identity(Item) !== identity(item)).slice(0, SHOWN)
          const names = columnsOf(
            rows.map(({ Item }) => Item),
            keyNames(table),
          ).slice(0, MAX_COLUMNS)
          const columns: Column<Result>[] = [
            ['Item', link],
            [SCORES[index.DistanceFunction], ({ Score }) => Score.toPrecision(4), 'right'],
            ...names.map((name): Column<Result> => [name, ({ Item }) => textOf(Item, name)]),
          ]
          return (
            <Grid label={`Nearest in ${IndexName}`} rows={rows} columns={columns} empty="There are no other items." />
          )
        }}
      </Await>
    </>
  )
}

function hashOf({ SearchSchema = [] }: VectorIndex): string | undefined {
  return SearchSchema.find(element => element.SearchSchemaElementType === 'HASH')?.AttributeName
}

function textOf(item: Item, name: string): string {
  const value = attribute(item, name)
  const text = value ? cellText(value) : ''
  return text.length > MAX_CHARACTERS ? `${text.slice(0, MAX_CHARACTERS)}…` : text
}
