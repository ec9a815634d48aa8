/** The requests and answers between regions. Both sides check what they receive. Members may be added, never changed. */
import { MEMBER_STATUSES } from '../../data/model/replication-group.ts'
import {
  attributeDefinitions,
  bareTableName,
  keySchema,
  localSecondaryIndexes,
  streamSpecification,
} from '../../gateway/shape/common.ts'
import {
  blob,
  boolean,
  double,
  enumeration,
  item,
  list,
  long,
  map,
  required,
  string,
  structure,
} from '../../gateway/shape/shape.ts'

const region = string({ pattern: '[\\w-]{1,64}' })
const memberId = string({ pattern: '[0-9a-f]{12}' })
const partition = string({ pattern: '[0-9a-f-]{1,64}' })
const count = long({ min: 0, max: 2 ** 53 - 2 ** 40 })
/** An encoded key has at most twice the 3 KB of its values. */
const key = blob({ min: 4, max: 8192 })
const milliseconds = double()

const members = map(
  structure({
    region: required(region),
    status: required(enumeration(MEMBER_STATUSES)),
    createdAt: required(milliseconds),
    source: memberId,
  }),
  { keys: memberId, max: 10_000 },
)

const settings = map(
  structure({ value: required(string({ max: 65_536 })), version: required(count), by: required(memberId) }),
  { keys: string({ pattern: '[a-z][A-Za-z]{1,30}(/[\\w.-]{3,255})?(@[0-9a-f]{12})?' }), max: 20_000 },
)

const sharedState = structure({ members: required(members), settings: required(settings) })

const regions = { fromRegion: required(region), toRegion: required(region) }
const name = { account: required(string({ pattern: '\\d{12}' })), table: required(bareTableName) }
const table = { ...regions, ...name }
const common = { ...name, from: required(memberId), to: required(memberId) }
/** `epoch` is the caller's; see epochs.ts. */
const address = { ...regions, ...common, epoch: count }
const mark = structure({ number: required(count), time: required(milliseconds) })
const waitMs = required(long({ min: 0, max: 5000 }))

/** One Watch call names at most this many partitions. */
export const MAX_WATCHED = 1000

/** A deletion has a key, and any other version has an item. */
const versions = list(
  structure({ time: required(count), origin: required(string({ pattern: '([0-9a-f]{12})?' })), key, item }),
  {
    max: 10_000,
  },
)

const slice = { id: required(partition), from: required(count), to: required(count) }

export const MESSAGES = {
  /** Proves that the caller can reach this region and is known here. */
  Ping: { request: structure(regions), answer: structure({}) },
  /** Asks whether the region could create the table, and whether it could reach the regions of all `members`. */
  CheckNew: {
    request: structure({ ...table, members: required(list(region, { max: 64 })), key: string(), isHashed: boolean() }),
    answer: structure({ exists: boolean(), canHideKeys: boolean() }),
  },
  /** Creates the table of the member `to`, unless it exists. The indexes and settings come with `state`. */
  CreateReplica: {
    request: structure({
      ...address,
      state: required(sharedState),
      definition: required(
        structure({
          AttributeDefinitions: required(attributeDefinitions),
          KeySchema: required(keySchema),
          LocalSecondaryIndexes: localSecondaryIndexes,
          StreamSpecification: required(streamSpecification),
        }),
      ),
      keySalt: string({ max: 128 }),
      /** The secret of hidden partition keys, in hex. */
      keySecret: string({ pattern: '[0-9a-f]{64}' }),
      partitions: required(long({ min: 1, max: 1024 })),
    }),
    answer: structure({ keySecretId: long() }),
  },
  /** Merges the caller's state of the group, and returns the result. */
  Exchange: {
    request: structure({ ...address, state: required(sharedState) }),
    answer: structure({
      now: required(milliseconds),
      /** The status of the caller or of the callee, if either is gone. Nothing else is returned then. */
      callerIs: enumeration(['LEFT', 'REMOVED']),
      hasLeft: boolean(),
      /** A caller whose epoch is too old gets only this. It is absent if the caller or the callee has left. */
      epoch: count,
      state: sharedState,
      isProtected: boolean(),
      /** The table is being deleted, so its partitions are the last ones. */
      isClosing: boolean(),
      partitions: list(structure({ ...slice, heirs: list(partition) })),
      synchronized: structure({ ageMs: required(milliseconds), members: required(list(memberId)) }),
    }),
  },
  /** Returns what the callee knows of the caller's past; see start-check.ts. */
  Received: {
    request: structure(address),
    answer: structure({
      epoch: required(count),
      cursors: required(
        list(structure({ partition: required(partition), after: count, marks: list(mark, { max: 2 }) })),
      ),
    }),
  },
  /** Returns the next writes of one partition; see engine/partition/versions.ts. */
  Pull: {
    request: structure({
      ...address,
      partition: required(partition),
      after: count,
      marks: list(mark, { max: 2 }),
      waitMs,
    }),
    answer: structure({
      versions: required(versions),
      next: required(count),
      head: required(count),
      isLost: required(boolean()),
      isFinal: required(boolean()),
      waitedMs: required(milliseconds),
      ageMs: required(milliseconds),
      end: count,
      mark,
    }),
  },
  /**
   * Waits until the log of one of these partitions may have left the `end` of its last pull, and returns the indexes of
   * all such partitions. The others had no new entry `waitedMs` after the call arrived.
   */
  Watch: {
    request: structure({
      ...regions,
      partitions: required(
        list(structure({ ...common, partition: required(partition), end: required(count) }), { max: MAX_WATCHED }),
      ),
      waitMs,
    }),
    answer: structure({ changed: required(list(count, { max: MAX_WATCHED })), waitedMs: required(milliseconds) }),
  },
  /** Returns the versions from `start` up to `until`, at most up to `end`, whose digests the caller does not know. */
  Compare: {
    request: structure({
      ...address,
      start: required(key),
      end: required(key),
      known: required(list(string({ max: 16 }), { max: 10_000 })),
      departed: required(list(memberId, { max: 10_000 })),
    }),
    answer: structure({ versions: required(versions), until: required(key), partition, mark }),
  },
}

export type MessageName = keyof typeof MESSAGES
