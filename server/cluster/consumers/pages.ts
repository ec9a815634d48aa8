import type { ChangesPage } from '../../engine/partition/command.ts'

/** Reading continues at `next`. `isDrained` means that no more changes exist now, and `isLast` that none will follow. */
export type ReadPosition = { next: bigint; isDrained: boolean; isLast: boolean }

/** There is no page while the partition lacks the stream. If the partition is retired, it will never have it. */
export function positionAfter(from: bigint, page: ChangesPage | undefined, isRetired: boolean): ReadPosition {
  const next = (page?.rows.at(-1)?.sequence ?? from - 1n) + 1n
  if (page?.resume === undefined) return { next, isDrained: true, isLast: page !== undefined || isRetired }
  return { next: page.resume > next ? page.resume : next, isDrained: page.resume >= page.next, isLast: false }
}
