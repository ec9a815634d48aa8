/** Deliberate bugs that the simulation of reverts must find. */
import { BulkPuts } from '../../../server/engine/replica/writes/bulk-puts.ts'
import { RowFinder } from '../../../server/services/backup/snapshots/row-finder.ts'
import { instead, type Plant } from '../plants.ts'

export const REVERT_PLANTS: Record<string, Plant<string>> = {
  'revert-unchecked': {
    does: 'the leader does not compare an item with the one that the period left (INV-B9)',
    caughtBy: /has written a wrong item/,
    firstSeed: 2,
    plant: () =>
      instead(
        BulkPuts.prototype,
        'call',
        original =>
          function (this: BulkPuts, request) {
            const puts = request.puts.map(put => ({ ...put, command: { ...put.command, expected: undefined } }))
            return original.call(this, { ...request, puts })
          },
      ),
  },
  'forget-the-receipts': {
    does: 'a receipt lists no record, so a revert writes an item again after a lost answer (INV-B3)',
    caughtBy: /has written an item twice|has miscounted/,
    firstSeed: 13,
    plant: () =>
      instead(
        BulkPuts.prototype,
        'call',
        original =>
          async function (this: BulkPuts, request) {
            const answer = await original.call(this, request)
            return { ...answer, receipt: { ...answer.receipt, written: '' } }
          },
      ),
  },
  'miss-the-old-item': {
    does: 'an item of the snapshot is not found, so a change counts as an insert',
    caughtBy: /^Error: the revert has/,
    plant: () => instead(RowFinder.prototype, 'find', () => async () => undefined),
  },
}
