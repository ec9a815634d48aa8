/**
 * Writers change their own items, while an index is added and removed. Every acknowledged write must survive, none may be
 * half applied, and every index must equal the table.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { allowTimeout, waitFor } from '../../../../scripts/harness/wait.ts'
import { type Api, CutOff, createTable, TABLE } from '../api.ts'
import { loadBallast } from '../ballast.ts'
import { checkIndexes, checkTable, checkVectors, describeIndexes, INDEXES, LATE_INDEX, VECTOR_INDEX } from '../check.ts'
import { PATIENCE_MS, type Setting, type Workload } from '../workload.ts'
import { Writer } from '../writer.ts'

/** The number of keys of each writer. The first two write large values in some rounds, and so have few keys. */
const KEYS = [6, 6, 40, 40, 40, 40]
const LARGE_WRITERS = 2
/** Large values fill logs and files, so that kills also meet new segments, checkpoints and trimming. */
const LARGE_BYTES = 200_000
const SMALL_BYTES = 300

const attribute = (name: string, type = 'S') => ({ AttributeName: name, AttributeType: type })
const key = (name: string, type = 'HASH') => ({ AttributeName: name, KeyType: type })

export const CREATE = {
  TableName: TABLE,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('pk'), attribute('sk', 'N'), attribute('color'), attribute('category')],
  KeySchema: [key('pk'), key('sk', 'RANGE')],
  LocalSecondaryIndexes: [
    { IndexName: 'Local', KeySchema: [key('pk'), key('color', 'RANGE')], Projection: { ProjectionType: 'ALL' } },
  ],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'ByColor',
      KeySchema: [key('color'), key('sk', 'RANGE')],
      Projection: { ProjectionType: 'KEYS_ONLY' },
    },
    { IndexName: 'ByCategory', KeySchema: [key('category')], Projection: { ProjectionType: 'ALL' } },
  ],
}

const ADD_INDEX = {
  TableName: TABLE,
  AttributeDefinitions: [attribute('version', 'N')],
  GlobalSecondaryIndexUpdates: [
    {
      Create: {
        IndexName: LATE_INDEX.name,
        KeySchema: [key('version')],
        Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['category'] },
      },
    },
  ],
}

const REMOVE_INDEX = { TableName: TABLE, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: LATE_INDEX.name } }] }

export async function startItems({ api, newRandom }: Setting): Promise<Workload> {
  const choices = newRandom()
  const writers = KEYS.map((keys, id) => new Writer(id, newRandom(), keys))
  const acknowledged = (): number => writers.reduce((sum, writer) => sum + writer.acknowledged, 0)
  let [isLarge, changesIndex, before, halfBuilt] = [false, false, 0, 0]
  await createTable(api, { ...CREATE, VectorIndexes: [VECTOR_INDEX] })
  await loadBallast(api)
  return {
    async prepare(round) {
      isLarge = choices.chance(0.5)
      changesIndex = round === 0 || choices.chance(0.5)
      before = acknowledged()
    },
    async work(isOver) {
      const bytesOf = (id: number): number => (isLarge && id < LARGE_WRITERS ? LARGE_BYTES : SMALL_BYTES)
      const writing = writers.map((writer, id) => writer.run(api, bytesOf(id), isOver))
      await Promise.all([...writing, changesIndex && changeIndex(api)])
    },
    async moment() {
      const pace = { limitMs: PATIENCE_MS, pauseMs: 2 }
      await waitFor('a write is acknowledged', acknowledged, count => count > before, pace)
      if (changesIndex) await indexStirs(api)
      await sleep(choices.between(0, changesIndex ? 60 : 1200))
    },
    async check() {
      if ((await lateStatus(api)) === 'CREATING') halfBuilt += 1
      await checkTable(api, writers)
      const pace = { limitMs: PATIENCE_MS, pauseMs: 50 }
      const late = await waitFor(
        'the change of the index ends',
        () => lateStatus(api),
        status => !stirs(status),
        pace,
      )
      await checkIndexes(api, late ? [...INDEXES, LATE_INDEX] : INDEXES)
      await checkVectors(api, writers)
    },
    finish: async () => ({ 'acknowledged writes': acknowledged(), 'interrupted index builds': halfBuilt }),
  }
}

const stirs = (status: string | undefined): boolean => status === 'CREATING' || status === 'DELETING'

async function lateStatus(api: Api): Promise<string | undefined> {
  return (await describeIndexes(api)).get(LATE_INDEX.name)
}

/** Resolves when the late index is being built or removed, or after a while. */
async function indexStirs(api: Api): Promise<void> {
  // The change may be over before the first look. The kill then comes at another moment.
  await waitFor('the index changes', () => lateStatus(api), stirs, { limitMs: 500, pauseMs: 0 }).catch(allowTimeout)
}

/** Adds the late index if it is not there, removes it if it is; in the middle of which the process dies, or not. */
async function changeIndex(api: Api): Promise<void> {
  try {
    const present = (await describeIndexes(api)).has(LATE_INDEX.name)
    await api('UpdateTable', present ? REMOVE_INDEX : ADD_INDEX)
  } catch (error) {
    if (!(error instanceof CutOff)) throw error
  }
}
