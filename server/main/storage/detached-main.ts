/** The program of the thread that works on a node's detached stores. */
import { serveParent } from '../../base/threads/module-thread.ts'
import { WorkLost } from '../../engine/detached/errors.ts'
import { storeMethods } from '../../engine/detached/open-stores.ts'
import { RocksEngine } from '../../engine/store/engines/rocksdb/rocksdb.ts'

const engine = new RocksEngine()
engine.keepPriority()
serveParent({ errorClasses: [WorkLost] }).offer(storeMethods(engine))
