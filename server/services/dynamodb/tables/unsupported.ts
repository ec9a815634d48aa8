/** Features of the API model that Tavola does not have. Requests for them are refused, never silently ignored. */
import { validation } from '../../../data/model/errors.ts'
import { indexName, projection } from '../../../gateway/shape/common.ts'
import { enumeration, list, long, required, string, structure } from '../../../gateway/shape/shape.ts'

const NO_VECTORS = 'Tavola has no vector indexes'
const NO_GLOBAL_TABLES = 'Tavola has no global tables'

const REASONS = {
  VectorIndexes: NO_VECTORS,
  VectorIndexUpdates: NO_VECTORS,
  VectorIndexOverride: NO_VECTORS,
  GlobalTableSourceArn: NO_GLOBAL_TABLES,
  Disassociate: NO_GLOBAL_TABLES,
  GlobalTableWitnessUpdates: NO_GLOBAL_TABLES,
  MultiRegionConsistency: NO_GLOBAL_TABLES,
  DisassociationProtectionEnabled: NO_GLOBAL_TABLES,
}

type Member = keyof typeof REASONS

/** Throws a ValidationException that names the first member that is present. */
export function refuse(members: Partial<Record<Member, unknown>>): void {
  for (const name of Object.keys(members) as Member[]) {
    if (members[name] === undefined) continue
    throw validation(`${name} is not supported: ${REASONS[name]}. Remove it from the request.`)
  }
}

const searchSchemaElement = structure(
  {
    AttributeName: required(string({ max: 65_535 })),
    SearchSchemaElementType: required(enumeration(['HASH', 'INLINE_FILTER'])),
  },
  { name: 'SearchSchemaElement' },
)

const vectorIndex = {
  IndexName: required(indexName),
  VectorAttribute: required(
    structure({ AttributeName: required(string({ min: 1, max: 255 })) }, { name: 'VectorAttributeDefinition' }),
  ),
  SearchSchema: list(searchSchemaElement, { min: 1 }),
  Projection: required(projection),
  Dimensions: required(long({ min: 1 })),
  DistanceFunction: required(enumeration(['COSINE', 'DOT_PRODUCT', 'EUCLIDEAN'])),
}

export const vectorIndexes = list(structure(vectorIndex, { name: 'VectorIndex' }))

export const vectorIndexUpdates = list(
  structure(
    {
      Create: structure(vectorIndex, { name: 'CreateVectorIndexAction' }),
      Delete: structure({ IndexName: required(indexName) }, { name: 'DeleteVectorIndexAction' }),
    },
    { name: 'VectorIndexUpdate' },
  ),
)
