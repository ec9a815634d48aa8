/** The definitions of vector indexes: their shapes, their rules and their descriptions. */
import { invalidParameter } from '../../../data/model/errors.ts'
import {
  type AttributeDefinition,
  type GlobalIndexRecord,
  type TableRecord,
  vectorIndexesOf,
} from '../../../data/model/table.ts'
import { indexName, projection } from '../../../gateway/shape/common.ts'
import { enumeration, type Infer, list, long, required, string, structure } from '../../../gateway/shape/shape.ts'
import { duplicate } from './keys.ts'
import { defineProjection } from './projection.ts'
import type { VectorIndexRequest } from './request.ts'
import { NO_THROUGHPUT } from './throughput.ts'

const MAX_VECTOR_INDEXES = 5
const MAX_DIMENSIONS = 4096
const MAX_ELEMENTS = { HASH: 1, INLINE_FILTER: 18 }
/** The vector and each inline filter count as one of these. */
const MAX_PROJECTED = 20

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
  DistanceFunction: required(enumeration(['DOT_PRODUCT', 'COSINE', 'EUCLIDEAN'])),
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

/**
 * Builds the record in status CREATING, without partitions.
 * Errors: ValidationException.
 */
export function defineVectorIndex(
  request: VectorIndexRequest,
  definitions: AttributeDefinition[],
  id: string,
): GlobalIndexRecord {
  const { IndexName: name, VectorAttribute, Dimensions, DistanceFunction, SearchSchema = [] } = request
  const elementsOf = (type: string) => SearchSchema.filter(element => element.SearchSchemaElementType === type)
  for (const [type, most] of Object.entries(MAX_ELEMENTS)) {
    if (elementsOf(type).length <= most) continue
    const constraint = `Member must have ${type} count less than or equal to ${most}`
    throw invalidParameter(
      `Value '${elementsOf(type).length}' at 'SearchSchema' failed to satisfy constraint: ${constraint}`,
    )
  }
  if (Dimensions > MAX_DIMENSIONS)
    throw invalidParameter(`Number of dimensions must be between 1 and ${MAX_DIMENSIONS} inclusive.`)
  const names = SearchSchema.map(element => element.AttributeName)
  if (!names.every(attribute => isDefined(attribute, definitions)))
    throw invalidParameter('One element in SearchSchema is not defined in attribute definitions')
  const twice = duplicate(names)
  if (twice !== undefined) throw invalidParameter(`Duplicate element in SearchSchema: ${twice}`)
  checkUndefined(VectorAttribute.AttributeName, definitions)
  const projection = defineProjection(request.Projection)
  const filters = elementsOf('INLINE_FILTER').map(element => element.AttributeName)
  if (1 + new Set([...filters, ...(projection.NonKeyAttributes ?? [])]).size > MAX_PROJECTED) {
    throw invalidParameter(
      `Number of projected attributes exceeds the limit of ${MAX_PROJECTED}, including the vector attribute and inline filters, for index: ${name}`,
    )
  }
  return {
    id,
    name,
    status: 'CREATING',
    keySchema: elementsOf('HASH').map(({ AttributeName }) => ({ AttributeName, KeyType: 'HASH' })),
    projection,
    vector: {
      attribute: VectorAttribute.AttributeName,
      dimensions: Dimensions,
      distance: DistanceFunction,
      searchSchema: SearchSchema,
    },
    throughput: NO_THROUGHPUT,
    warmThroughput: { read: 0, write: 0 },
    partitions: [],
  }
}

/**
 * Checks the rules that connect a table's vector indexes with each other and with the table. It may keep the `present`
 * number of them, which exceeds the limit if several regions have added indexes at once.
 * Errors: ValidationException.
 */
export function checkVectorIndexes(
  table: Pick<TableRecord, 'globalIndexes' | 'billingMode' | 'attributeDefinitions'>,
  present = 0,
): void {
  const vectors = vectorIndexesOf(table).flatMap(({ status, vector }) => (status === 'DELETING' ? [] : vector!))
  if (vectors.length > 0 && table.billingMode !== 'PAY_PER_REQUEST')
    throw invalidParameter('Vector indexes are only supported for PAY_PER_REQUEST tables')
  if (vectors.length > Math.max(MAX_VECTOR_INDEXES, present))
    throw invalidParameter(`VectorIndex count exceeds the per-table limit of ${MAX_VECTOR_INDEXES}`)
  for (const { attribute, dimensions } of vectors) {
    checkUndefined(attribute, table.attributeDefinitions)
    if (vectors.every(other => other.attribute !== attribute || other.dimensions === dimensions)) continue
    throw invalidParameter(
      `Conflicting attribute definition for '${attribute}'. All VectorIndexes on the same vector attribute must use the same dimensions.`,
    )
  }
}

/** Returns the definition as a request states it. */
export function vectorIndexInfo({ name, projection, vector }: GlobalIndexRecord): Infer<typeof vectorIndexes>[number] {
  const { attribute, dimensions, distance, searchSchema } = vector!
  return {
    IndexName: name,
    VectorAttribute: { AttributeName: attribute },
    Dimensions: dimensions,
    DistanceFunction: distance,
    SearchSchema: searchSchema.length === 0 ? undefined : searchSchema,
    Projection: projection,
  }
}

function checkUndefined(attribute: string, definitions: AttributeDefinition[]): void {
  if (!isDefined(attribute, definitions)) return
  throw invalidParameter(`A vector attribute must not be a key or appear in AttributeDefinitions: ${attribute}`)
}

function isDefined(attribute: string, definitions: AttributeDefinition[]): boolean {
  return definitions.some(({ AttributeName }) => AttributeName === attribute)
}
