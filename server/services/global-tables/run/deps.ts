import type { Signal } from '../../../base/async/signal.ts'
import type { LeaderClient } from '../../../cluster/router/leader-client.ts'
import type { GlobalTable, TableRecord } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import type { Server } from '../../../gateway/service.ts'
import type { Epochs } from '../epochs.ts'
import type { Timing } from '../timing.ts'
import type { IdleWatch } from './idle-watch.ts'

/** What the parts of a `RegionRun` share. */
export type RunDeps = Pick<Server, 'metadata' | 'regions' | 'realm' | 'clock' | 'random' | 'logger' | 'encryption'> & {
  routes: LeaderClient
  idleWatch: IdleWatch
  epochs: Epochs
  timing: Timing
  /** It is aborted when this process is no longer the controller, or the part has ended. */
  signal: Signal
  /** Returns the newest known record of the table. */
  table(): GlobalTable
  /** Changes the record if it is still that of a member. Errors: those of `Tables.change`. */
  change(change: (current: GlobalTable) => TableRecord): Promise<void>
  /** Returns a call in the table's account, which does not count as a client's request. */
  call(): Call
}
