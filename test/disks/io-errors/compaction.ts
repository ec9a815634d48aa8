/** A replica's files are compacted between its writes. See each-call.ts. */
import { checkpoint, compact, failEachCallOf, write } from './replica.ts'

// Items of this size are stored in files of their own, which a compaction rewrites too.
await failEachCallOf([write, checkpoint, compact, write, checkpoint, compact, write, checkpoint], 40_000, '/rows/')
