/** Finds partitions by hash with a binary search. The slices must be in order, and must not overlap. */
import type { PartitionSlice } from './table.ts'

/** Returns the place of the slice that holds the hash, or -1. */
export function placeOfHash(slices: readonly PartitionSlice[], hash: number): number {
  const place = firstEndingAfter(slices, hash)
  return place < slices.length && slices[place]!.from <= hash ? place : -1
}

/** Returns the slices that hold any of the hashes from `first` up to and including `last`. */
export function slicesBetween(slices: readonly PartitionSlice[], first: number, last: number): PartitionSlice[] {
  const end = firstEndingAfter(slices, last)
  const isTouched = end < slices.length && slices[end]!.from <= last
  return slices.slice(firstEndingAfter(slices, first), isTouched ? end + 1 : end)
}

function firstEndingAfter(slices: readonly PartitionSlice[], hash: number): number {
  let low = 0
  let high = slices.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (slices[middle]!.to > hash) high = middle
    else low = middle + 1
  }
  return low
}
