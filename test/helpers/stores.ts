/** Opens stores for tests, in memory or with the real engine. */
import type { ExecutionContext } from 'ava'
import { MemoryDatabase } from '../../server/engine/store/engines/memory.ts'
import { RocksEngine } from '../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { Store, type StoreOptions } from '../../server/engine/store/store.ts'

export function memoryStore(partition = 'p', options: StoreOptions = {}): Store {
  return new Store(new MemoryDatabase(), [], ':memory:', partition, options)
}

/** Returns an engine that closes, at the end of the test, the databases that are still open. */
export function rocksEngine(t: ExecutionContext): RocksEngine {
  const engine = new RocksEngine()
  const open = engine.open.bind(engine)
  const opened: { close(): Promise<void> }[] = []
  engine.open = async (path, partition) => {
    const result = await open(path, partition)
    opened.push(result.database)
    return result
  }
  t.teardown(async () => {
    for (const database of opened) await database.close()
    await engine.close()
  })
  return engine
}
