/** Finds the types that an index must give its key attributes, so that it does not leave the existing items out. */
import { sampleTable } from '../../../server/data/item-files/known-types.ts'
import type { ItemPage, Table, ValueType } from '../../model/types.ts'
import { useClient, useLoad } from '../../ui/hooks.ts'
import type { SeenTypes } from '../../ui/table-fields.tsx'

/** The types are only proposals, so a scan that fails is not shown. */
export function useSeenTypes({ TableName, AttributeDefinitions }: Table): SeenTypes {
  const client = useClient()
  const sample = useLoad(
    () => sampleTable(input => client.call<ItemPage>('Scan', { TableName, ...input })),
    [TableName],
  )
  return (name: string): ValueType[] => {
    const defined = AttributeDefinitions.find(({ AttributeName }) => AttributeName === name)
    return defined ? [defined.AttributeType] : [...(sample.data?.known.get(name)?.types ?? [])]
  }
}
