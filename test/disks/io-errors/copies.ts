/** A replica's files are sent, and replaced by the received copy. See each-call.ts. */

import { receiveCopy, sendCopy } from '../../../server/cluster/storage-node/copies/copy-transfer.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import type { Replica } from '../../../server/engine/replica/replica.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import { folder } from './each-call.ts'
import { checkpoint, engine, failEachCallOf, PARTITION, write } from './replica.ts'

const files = new PartitionStores(folder, {} as Metadata, 'n', engine)

async function transfer(replica: Replica): Promise<void> {
  async function* sent() {
    yield* sendCopy(replica, files)
    await replica.close('it is rebuilt')
  }
  await receiveCopy(PARTITION, sent(), files)
}

await failEachCallOf([write, checkpoint, write, transfer, write], 3000, PARTITION)
