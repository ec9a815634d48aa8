/** What becomes of a shared log when its replica leaves a process. */
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { madeKey, partitionKey } from '../../../server/cluster/state/records.ts'
import type { PartitionLog, Position } from '../../../server/ports/log/log.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { LOG_ENDS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { ID, startHost } from './host.ts'

const RENEWED = `${ID}_1_0`
const RECORD = partitionKey(ID)
const MARK = madeKey(ID, 'local')
const END = LOG_ENDS + ID

class TrackedLogs extends MemoryLogStore {
  readonly opened = new Set<string>()

  override open(name: string, base: Position): Promise<PartitionLog> {
    this.opened.add(name)
    return super.open(name, base)
  }

  async release(name: string): Promise<void> {
    this.opened.delete(name)
  }
}

/** Starts a node that leads one partition. */
async function holding(t: ExecutionContext, log?: string) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const commit = metadata.commit.bind(metadata)
  const put = (key: string, value: object) => commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  const assign = (node: string, name = log) => put(RECORD, { id: ID, tableId: ID, replicas: [node], log: name })
  await assign('local')
  await put(END, { log: log ?? ID, position: 0 })
  const logs = new TrackedLogs()
  Object.assign(logs, { isRemote: true })
  const { host, close } = await startHost(await tempFolder(t), metadata, logs)
  t.teardown(close)
  await until(() => host.leader(ID))

  /** Moves the replica away. The `deletes` happen just before the last step of its removal. */
  const move = async (deletes: string[] = []): Promise<void> => {
    metadata.commit = async change => {
      if (change.deletes?.includes(MARK)) await commit({ guards: [], deletes })
      return commit(change)
    }
    await assign('other')
    await until(() => !host.replica(ID))
  }
  return { metadata, logs, host, assign, move }
}

for (const log of [undefined, RENEWED]) {
  const kind = log ? 'a renewed log' : 'a first log'

  test(`${kind} is closed and kept when its replica moves to another node`, async t => {
    const { logs, metadata, move } = await holding(t, log)
    await move()
    t.deepEqual([...logs.opened], [])
    t.deepEqual(logs.partitions(), [log ?? ID])
    t.truthy(await metadata.get(END))
    t.falsy(await metadata.get(MARK))
  })

  test(`${kind} is closed and kept when its replica moves to another process`, async t => {
    const { logs, host } = await holding(t, log)
    t.true(await host.release(ID))
    t.deepEqual([...logs.opened], [])
    t.deepEqual(logs.partitions(), [log ?? ID])
  })

  test(`${kind} and its recorded end are deleted if the table is deleted during a removal`, async t => {
    const { logs, metadata, move } = await holding(t, log)
    await move([RECORD])
    t.deepEqual(logs.partitions(), [])
    t.falsy(await metadata.get(END))
    t.falsy(await metadata.get(MARK))
  })

  test(`${kind} is kept if the metadata is lost during a removal`, async t => {
    const { logs, move } = await holding(t, log)
    await move([RECORD, MARK])
    t.deepEqual(logs.partitions(), [log ?? ID])
  })
}

test('the log of a forgotten store is closed and kept', async t => {
  const { logs, metadata, host } = await holding(t)
  await metadata.commit({ guards: [], deletes: [RECORD, MARK] })
  await until(() => !host.replica(ID))
  t.deepEqual([...logs.opened], [])
  t.deepEqual(logs.partitions(), [ID])
})

test('a log that a recovery replaces is closed and kept', async t => {
  const { logs, assign } = await holding(t)
  await assign('local', RENEWED)
  await until(() => logs.opened.has(RENEWED))
  t.deepEqual([...logs.opened], [RENEWED])
  t.deepEqual(logs.partitions(), [ID, RENEWED])
})
