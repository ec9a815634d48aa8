/** The program of the thread that works on a node's detached stores. */
import { systemFiles } from '../../base/files/filesystem.ts'
import { silent } from '../../base/logger.ts'
import { serveParent } from '../../base/threads/module-thread.ts'
import { WorkLost } from '../../engine/detached/errors.ts'
import { storeMethods } from '../../engine/detached/open-stores.ts'
import { RocksEngine } from '../../engine/store/engines/rocksdb/rocksdb.ts'
import type { Store } from '../../engine/store/store.ts'
import { migrateStore } from '../../migrations/list.ts'

const engine = new RocksEngine()
engine.keepPriority()
// An earlier version may have frozen or begun a store. The thread has no log, but its errors reach the job.
const migrate = (store: Store): Promise<void> => migrateStore(store, { fileSystem: systemFiles, logger: silent })
serveParent({ errorClasses: [WorkLost] }).offer(storeMethods(engine, { migrate }))
