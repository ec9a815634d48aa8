/** The methods with which the regions of a global table exchange versions. */
import type {
  DifferencesRequest,
  DigestsPage,
  KeysRequest,
  MergeAnswer,
  MergeRequest,
  PullPage,
  PullRequest,
  RegionFence,
  Version,
  VersionsPage,
} from '../../../engine/partition/versions.ts'
import type { Obsolete } from '../../../engine/store/stamps.ts'
import { bytes, image, json, jsonWith, list, optional, stamp, struct } from '../codecs.ts'
import { method } from '../method.ts'

const versions = list(struct<Version>({ key: bytes, image: optional(image), stamp }))
const keys = { replica: json<RegionFence>(), from: bytes, to: bytes }

export const pull = method(
  'replication.pull',
  json<PullRequest>(),
  jsonWith<PullPage, 'versions'>('versions', versions),
  ({ replication }, request) => replication.pull(request),
)
export const digests = method(
  'replication.digests',
  struct<KeysRequest>(keys),
  struct<DigestsPage>({ digests: json(), until: bytes }),
  ({ replication }, request) => replication.digests(request),
)
export const differences = method(
  'replication.differences',
  struct<DifferencesRequest>({ ...keys, known: json() }),
  struct<VersionsPage>({ versions, until: bytes }),
  ({ replication }, request) => replication.differences(request),
)
export const merge = method(
  'replication.merge',
  jsonWith<MergeRequest, 'versions'>('versions', versions),
  json<MergeAnswer>(),
  ({ replication }, request) => replication.merge(request),
)
export const collect = method(
  'replication.collect',
  json<[RegionFence, Obsolete]>(),
  json<boolean>(),
  ({ replication }, request) => replication.collect(...request),
)
