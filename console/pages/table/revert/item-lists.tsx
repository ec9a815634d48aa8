/** The samples of a dry run, and the items that a revert has skipped. Both need the permission to scan the table. */
import { useState } from 'preact/hooks'
import { shortened, words } from '../../../model/format.ts'
import { EVENTS, type RevertOperation, type Sample, type SkippedItem } from '../../../model/revert.ts'
import type { Item } from '../../../model/types.ts'
import { cellText } from '../../../model/values.ts'
import { Pager } from '../../../ui/controls.tsx'
import { useClient, useLoad } from '../../../ui/hooks.ts'
import { Await, type Column, Grid } from '../../../ui/layout.tsx'
import { Changes } from '../../items/changes.tsx'

const MAX_KEY_LENGTH = 200

export function Samples({ operation }: { operation: RevertOperation }) {
  const changes = ({ Before, After }: Sample) =>
    Before || After ? <Changes before={Before ?? {}} after={After ?? {}} /> : 'The values are too large to show.'
  return (
    <ItemList<Sample>
      title="Samples"
      operation={operation}
      list="SAMPLES"
      columns={[['What the period changed', changes]]}
    />
  )
}

export function SkippedItems({ operation }: { operation: RevertOperation }) {
  const columns: Column<SkippedItem>[] = [
    ['Reason', ({ Reason }) => words(Reason)],
    ['Details', ({ Message }) => <div class="wrap">{Message}</div>],
  ]
  return <ItemList title="Skipped items" operation={operation} list="SKIPPED" columns={columns} />
}

type ListProps<Row> = { title: string; operation: RevertOperation; list: 'SAMPLES' | 'SKIPPED'; columns: Column<Row>[] }

function ItemList<Row extends Sample | SkippedItem>({ title, operation, list, columns }: ListProps<Row>) {
  const client = useClient()
  /** The tokens of the second page up to the present one. */
  const [tokens, setTokens] = useState<string[]>([])
  const { BulkOperationArn, TableDetails } = operation
  const input = { TableName: TableDetails[0]!.TableName, BulkOperationArn, List: list, NextToken: tokens.at(-1) }
  const load = () => client.call<{ Items: Row[]; NextToken?: string }>('ListBulkRevertItems', input)
  const loaded = useLoad(load, [BulkOperationArn, input.NextToken])
  const next = loaded.data?.NextToken
  const turn = (page: number) => setTokens(page > tokens.length ? [...tokens, next!] : tokens.slice(0, page))
  return (
    <>
      <h3>{title}</h3>
      <Await loaded={loaded}>
        {({ Items }) => (
          <Grid
            label={title}
            rows={Items}
            empty="This page has no items."
            columns={[['Key', row => keyCell(row.Key)], ['In the period', row => EVENTS[row.EventName]], ...columns]}
          />
        )}
      </Await>
      {(next || tokens.length > 0) && <Pager page={tokens.length} hasNext={Boolean(next)} onTurn={turn} />}
    </>
  )
}

function keyCell(key: Item): string {
  return Object.values(key)
    .map(value => shortened(cellText(value), MAX_KEY_LENGTH))
    .join(' · ')
}
