/** The vector index of a simulated table: its requests, its threads and its checks. */
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../server/base/clock.ts'
import type { Item } from '../../server/data/model/item.ts'
import { cacheMethods } from '../../server/engine/vectors/cache-methods.ts'
import { plainKernel } from '../../server/engine/vectors/kernel.ts'
import { type VectorThread, VectorThreads } from '../../server/engine/vectors/vector-threads.ts'

/** With `isHashed`, the owner is the HASH attribute. A late index is added by a client. */
export type VectorSetup = { isHashed: boolean; isLate: boolean }

/** A search for the items around a point. `below` limits their rank. */
export type Search = { point: number[]; owner?: string; below?: number }

export type SearchResult = { Item: Item; Score: number }

export const VECTOR_INDEX = 'by-point'

export const listOf = (point: number[]) => point.map(number => ({ N: String(number) }))

export function vectorIndex({ isHashed }: VectorSetup): object {
  return {
    IndexName: VECTOR_INDEX,
    VectorAttribute: { AttributeName: 'point' },
    Dimensions: 2,
    DistanceFunction: 'EUCLIDEAN',
    Projection: { ProjectionType: 'ALL' },
    SearchSchema: [
      { AttributeName: 'rank', SearchSchemaElementType: 'INLINE_FILTER' },
      ...(isHashed ? [{ AttributeName: 'owner', SearchSchemaElementType: 'HASH' }] : []),
    ],
  }
}

export function searchInput(TableName: string, { point, owner, below }: Search, TopK: number): object {
  const terms = [owner !== undefined && '#owner = :owner', below !== undefined && '#rank < :below'].filter(Boolean)
  const values = {
    ...(owner !== undefined && { ':owner': { S: owner } }),
    ...(below !== undefined && { ':below': { N: `${below}` } }),
  }
  return {
    TableName,
    IndexName: VECTOR_INDEX,
    SearchVector: listOf(point),
    TopK,
    ProjectionExpression: 'p, v, #owner, #rank, #point',
    ExpressionAttributeNames: { '#owner': 'owner', '#rank': 'rank', '#point': 'point' },
    ...(terms.length > 0 && { SearchConditionExpression: terms.join(' AND '), ExpressionAttributeValues: values }),
  }
}

export function matches({ owner, below }: Search, item: Item): boolean {
  return (
    item.point !== undefined &&
    (owner === undefined || item.owner?.S === owner) &&
    (below === undefined || Number(item.rank?.N) < below)
  )
}

export function distance({ point }: Search, item: Item): number {
  return Math.sqrt(item.point!.L!.reduce((sum, { N }, i) => sum + (Number(N) - point[i]!) ** 2, 0))
}

/** Whether each result has its own score and passes the filter, and they are distinct and in order (INV-X1). */
export function isConsistent(search: Search, results: SearchResult[]): boolean {
  const scores = results.map(({ Score }) => Score)
  return (
    results.every(({ Item, Score }) => matches(search, Item) && Score === distance(search, Item)) &&
    new Set(results.map(({ Item }) => Item.p!.S)).size === results.length &&
    isDeepStrictEqual(
      scores,
      scores.toSorted((a, b) => a - b),
    )
  )
}

/** Runs the calls of vector threads in this thread, with the plain kernel. */
export function inlineVectorThreads(clock: Clock, vectorMemoryMb?: number): VectorThreads {
  return new VectorThreads(clock, { vectorMemoryMb }, () => {
    const methods: Record<string, (...parameters: never[]) => unknown> = cacheMethods(plainKernel)
    const call = async (name: string, ...parameters: never[]) => methods[name]!(...parameters)
    return { call, close: async () => {} } as VectorThread
  })
}
