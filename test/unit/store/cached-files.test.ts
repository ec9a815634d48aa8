import test from 'ava'
import { CachedFiles, PROOF_LOOKUPS } from '../../../server/engine/store/engines/rocksdb/cached-files.ts'

test('lookups use the request thread only for as long as no device is read', t => {
  let reads = 0
  const files = new CachedFiles({ ofProcess: () => reads, ofThread: () => reads })
  const afterFetches = (deviceReads: number) => {
    reads += deviceReads
    for (let i = 0; i < PROOF_LOOKUPS; i++) files.fetched()
    return files.areCached
  }
  const afterRead = (ms: number, deviceReads = 0) => {
    reads += deviceReads
    files.read(ms)
    return files.areCached
  }
  t.deepEqual([afterFetches(0), afterFetches(1), afterFetches(0)], [false, false, true])
  t.deepEqual([afterRead(3), afterRead(0.02), afterRead(0.2, 1)], [true, true, false])
  t.deepEqual([afterFetches(0), afterFetches(0)], [false, true])
  t.deepEqual([afterRead(1), afterRead(1), afterRead(1)], [true, true, false], 'reads that the system does not count')
})
