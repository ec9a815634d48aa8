/** The life of a replica with a local log. See each-call.ts. */
import { kind } from './each-call.ts'
import { checkpoint, failEachCallOf, flush, roll, stop, suspend, write } from './replica.ts'

const busy = [write, write, write, flush, write, checkpoint, roll, write, checkpoint]
// Only commits of a megabyte are synced between checkpoints.
await failEachCallOf([...busy, suspend, write, stop, write, checkpoint], kind === 's' ? 380_000 : 3000)
