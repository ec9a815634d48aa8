/** The table of client tokens derives its schemas once no node of 0.8, which does not watch its record, can return. */
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { beginResharding } from '../../../server/cluster/controller/resharding/resharding.ts'
import { IdempotencyTokens } from '../../../server/cluster/router/idempotency-tokens.ts'
import { parsePartition, partitionKey, tokensKey } from '../../../server/cluster/state/records.ts'
import { overNodes } from '../../../server/cluster/state/tables/placement.ts'
import { tableChanges } from '../../../server/cluster/state/tables/table-changes.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { REVISION } from '../../../server/ports/metadata/keys.ts'
import { Nodes } from '../../helpers/nodes.ts'

const REALM = { account: '1', region: 'r' }
const KEY = tokensKey(REALM)
const TOKENS = Array.from({ length: 8 }, (_, i) => ({ token: `token ${i}`, request: 'request' }))

/** Starts a cluster that has reached `revision`, and claims the tokens. */
async function cluster(t: ExecutionContext, revision: number) {
  const nodes = await Nodes.start(t, { ttl: 5000 })
  const { metadata, leaders } = nodes
  const put = (key: string, value: string) => metadata.commit({ guards: [], puts: [{ key, value }] })
  await put(REVISION, String(revision))
  const placement = overNodes(metadata, 3, 1)
  const deps = { metadata, leaders, clock: systemClock, random: systemRandom, logger: silent }
  const claimAll = () => {
    const tokens = new IdempotencyTokens(deps, REALM, placement)
    return Promise.all(TOKENS.map(token => tokens.claim(token, 'home')))
  }
  const stored = async () => JSON.parse((await metadata.get(KEY))!.value) as TableRecord
  async function split(): Promise<void> {
    const { value, version } = (await metadata.get(KEY))!
    const before = JSON.parse(value) as TableRecord
    const parent = before.partitions[0]!
    const cuts = [Math.floor((parent.from + parent.to) / 2)]
    const next = beginResharding(before, { parents: [parent], cuts }, systemRandom.uuid, Date.now())!
    t.true(await metadata.commit(await tableChanges(metadata, placement, { key: KEY, version }, next, before)))
    await until(async () => {
      const { partitions, resharding, retired = [] } = await stored()
      return partitions.length > before.partitions.length && !resharding && retired.length === 0
    })
  }
  const ownSchemas = async () =>
    Promise.all(
      (await stored()).partitions.map(
        async ({ id }) => parsePartition((await metadata.get(partitionKey(id)))!.value).schema,
      ),
    )
  async function keepsClaims(): Promise<void> {
    t.deepEqual(await claimAll(), Array(TOKENS.length).fill({ kind: 'same', home: 'home' }))
  }
  t.deepEqual(await claimAll(), Array(TOKENS.length).fill(undefined))
  return { nodes, put, stored, split, ownSchemas, keepsClaims }
}

test.serial('the schemas stay in the records of the partitions until the rule is in force', async t => {
  const { nodes, put, stored, split, ownSchemas, keepsClaims } = await cluster(t, 15)
  await split()
  t.is((await stored()).shared, undefined)
  t.true((await ownSchemas()).every(schema => schema !== undefined && !schema.filling))
  await keepsClaims()

  await put(REVISION, '16')
  await until(async () => (await stored()).shared)
  const { partitions, schemaVersion } = await stored()
  await until(() => partitions.every(({ id }) => nodes.leader(id)?.schemaVersion === schemaVersion))
  t.true((await ownSchemas()).every(schema => schema!.version < schemaVersion!))
  await split()
  await keepsClaims()
})

test.serial('under the rule, a new table of tokens has no schemas in the records of its partitions', async t => {
  const { split, ownSchemas, keepsClaims } = await cluster(t, 16)
  t.deepEqual(await ownSchemas(), [undefined, undefined, undefined])
  await split()
  await keepsClaims()
})
