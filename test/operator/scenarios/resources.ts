/** Tests the validation rules, defaults and columns of the custom resources on a real Kubernetes API. */
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { parseAllDocuments } from 'yaml'
import { readTemplateFile } from '../../../server/tools/transfer/templates/convert.ts'
import { formatResources } from '../../../server/tools/transfer/templates/table-resource.ts'
import type { Kubernetes } from '../../kubernetes/kubernetes.ts'
import { changeable, fixed, PLAIN, refused, taken } from '../rules.ts'
import { fixedTriggers, PLAIN_TRIGGER, refusedTriggers, takenTriggers } from '../trigger-rules.ts'

const TABLES = '/apis/tavola.dev/v1beta1/namespaces/default/tables'
const SCHEDULES = '/apis/tavola.dev/v1beta1/namespaces/default/scheduledbackups'
const TRIGGERS = '/apis/tavola.dev/v1beta1/namespaces/default/streamtriggers'
const BACKUPS = '/apis/tavola.dev/v1beta1/namespaces/default/backups'

type Made = { metadata: { name: string }; spec: { [field: string]: unknown } }

/** The control plane must have the definitions, and no operator that watches the namespace `default`. */
export function testResources(kubernetes: () => Kubernetes): void {
  let count = 0

  const make = (spec: object, name = `table-${++count}`, path = TABLES, kind = 'Table') =>
    kubernetes().client.create<Made>(path, { apiVersion: 'tavola.dev/v1beta1', kind, metadata: { name }, spec })
  const change = (name: string, spec: object) =>
    kubernetes().client.patch<Made>(`${TABLES}/${name}`, {
      spec: JSON.parse(JSON.stringify(spec, (_, v) => v ?? null)),
    })

  for (const [what, spec] of taken)
    test(`accepted: ${what}`, async t => {
      await t.notThrowsAsync(make({ ...PLAIN, ...spec }))
    })

  for (const file of ['shop.yaml', 'global.template.json', 'serverless.yml'])
    test(`accepted: what convert makes of ${file}`, async t => {
      const path = fileURLToPath(new URL(`../../transfer/templates/${file}`, import.meta.url))
      const { tables } = await readTemplateFile(path, { region: 'us-east-1', values: [] })
      for (const resource of parseAllDocuments(formatResources(tables)).map(document => document.toJS()))
        t.like(await kubernetes().client.create(TABLES, resource), resource)
    })

  for (const [what, spec, message] of refused)
    test(`refused: ${what}`, async t => {
      const { message: said } = (await t.throwsAsync(make({ ...PLAIN, ...spec })))!
      t.regex(said, message)
    })

  for (const [what, before, after, message] of fixed)
    test(`immutable: ${what}`, async t => {
      const { metadata } = await make({ ...PLAIN, ...before })
      const { message: said } = (await t.throwsAsync(change(metadata.name, after)))!
      t.regex(said, message)
    })

  for (const [what, before, after] of changeable)
    test(`changeable: ${what}`, async t => {
      const { metadata } = await make({ ...PLAIN, ...before })
      await t.notThrowsAsync(change(metadata.name, after))
    })

  test('omitted fields get defaults', async t => {
    const { spec } = await make(PLAIN)
    t.like(spec, {
      storage: undefined,
      replicas: 3,
      deletionPolicy: 'Retain',
      paused: false,
    })
    const sized = await make({ ...PLAIN, storage: { size: '1Gi' }, tags: [{ key: 'a' }] })
    t.like(sized.spec, { storage: { nodes: 3, size: '1Gi' }, tags: [{ key: 'a', value: '' }] })
    const restored = await make({ restoreFrom: { export: { bucket: 'b' } } })
    t.like(restored.spec, { restoreFrom: { export: { format: 'DYNAMODB_JSON', compression: 'GZIP' } } })
  })

  test('a v1alpha1 object is the same object in v1beta1', async t => {
    const manifest = { apiVersion: 'tavola.dev/v1alpha1', kind: 'Table', metadata: { name: 'alpha' }, spec: PLAIN }
    const { spec } = await kubernetes().client.create<Made>(TABLES.replace('beta', 'alpha'), manifest)
    t.like(await change('alpha', { paused: true }), {
      apiVersion: 'tavola.dev/v1beta1',
      spec: { ...spec, paused: true },
    })
  })

  test('a v1alpha1 manifest is applied with a warning', async t => {
    const manifest = { apiVersion: 'tavola.dev/v1alpha1', kind: 'Table', metadata: { name: 'warned' }, spec: PLAIN }
    const { stderr } = await kubernetes().kubectl(['apply', '--dry-run=server', '-f', '-'], JSON.stringify(manifest))
    t.regex(stderr, /v1alpha1 is deprecated. Change apiVersion/)
  })

  test('every field has a description', async t => {
    type Schema = { description?: string; properties?: Record<string, Schema>; items?: Schema }
    type Definition = Made & { spec: { versions: { schema: { openAPIV3Schema: Schema } }[] } }
    const undescribed = (schema: Schema, path: string): string[] =>
      Object.entries((schema.items ?? schema).properties ?? {}).flatMap(([name, field]) => [
        ...(field.description || ['apiVersion', 'kind', 'metadata'].includes(name) ? [] : [`${path}.${name}`]),
        ...undescribed(field, `${path}.${name}`),
      ])
    const definitions = await kubernetes().client.list<Definition>(
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
    )
    for (const { metadata, spec } of definitions)
      t.deepEqual(undescribed(spec.versions[0]!.schema.openAPIV3Schema, metadata.name), [])
  })

  test('keys, roles, quotas and rehearsals', async t => {
    const create = (kind: string, spec: object) =>
      make(spec, undefined, TABLES.replace('tables', `${kind.toLowerCase()}s`), kind)
    for (const policy of ['{}', { Statement: [{ Effect: 'Allow' }] }])
      t.deepEqual((await create('AccessKey', { policy, rotation: {} })).spec, {
        policy,
        rotation: { overlapSeconds: 86_400 },
      })
    await t.throwsAsync(create('AccessKey', {}), { message: /policy: Required/ })
    await t.throwsAsync(create('AccessRole', { policy: '{}' }), { message: /serviceAccounts: Required/ })
    await t.throwsAsync(create('TableQuota', { size: '-1Gi' }), { message: /must be a quantity/ })
    await t.throwsAsync(create('RestoreRehearsal', {}), { message: /exactly one of backup and scheduledBackup/ })
  })

  test('table restores', async t => {
    const path = TABLES.replace('tables', 'tablerestores')
    const revert = { from: '2027-01-08T15:02:00+01:00', to: '2027-01-08T14:09:00.250Z' }
    const restore = (spec: object, name?: string) =>
      make({ table: 'orders', startBefore: '2027-01-08T16:00:00Z', revert, ...spec }, name, path, 'TableRestore')
    t.deepEqual((await restore({}, 'undo')).spec.revert, { ...revert, onConflict: 'Skip' })
    for (const [spec, message] of [
      [{ startBefore: undefined }, /startBefore: Required/],
      [{ startBefore: '2099-01-01T00:00:00Z' }, /within 36 days of revert.from/],
      [{ startBefore: '2027-01-08T14:05:00Z' }, /startBefore must be after revert.to/],
      [{ revert: { from: revert.from } }, /revert.to: Required/],
      [{ revert: { from: revert.to, to: revert.from } }, /revert.from must be before revert.to/],
      [{ revert: { ...revert, from: '2027-01-08T14:02:00' } }, /revert.from: Invalid value/],
      [{ revert: { ...revert, eventNames: [] } }, /at least 1 item/],
    ] as const)
      await t.throwsAsync(restore(spec), { message })
    for (const spec of [{ startBefore: '2027-01-09T16:00:00Z' }, { revert: { filterExpression: 'a = b' } }])
      await t.throwsAsync(kubernetes().client.patch(`${path}/undo`, { spec }), { message: /make another TableRestore/ })
  })

  test('a short name needs a longer tableName', async t => {
    const { message } = (await t.throwsAsync(make(PLAIN, 'ab')))!
    t.regex(message, /a table's name has at least 3 characters/)
    await t.notThrowsAsync(make({ ...PLAIN, tableName: 'abc' }, 'ab'))
  })

  test('a key type that differs from the table can be corrected', async t => {
    const { name } = (await make(PLAIN)).metadata
    const ready = { type: 'Ready', status: 'False', reason: 'OtherKeys', message: '' }
    const conditions = [{ ...ready, lastTransitionTime: '2026-01-01T00:00:00Z' }]
    await kubernetes().client.patch(`${TABLES}/${name}/status`, { status: { conditions } })
    await t.notThrowsAsync(change(name, { attributeDefinitions: [{ attributeName: 'id', attributeType: 'N' }] }))
  })

  test('backups', async t => {
    const backup = (name: string, spec: object) => make(spec, name, BACKUPS, 'Backup')
    const made = await backup('one', { table: 'orders' })
    t.is(made.spec.deletionPolicy, 'Retain')
    await t.throwsAsync(backup('two', {}), { message: /exactly one of table and tableName/ })
    t.like(await backup('ack', { tableName: 'Orders' }), { status: { observedGeneration: -1 } })
    await t.throwsAsync(backup('two', { table: 'a', backupName: 'a b' }), { message: /should match/ })
    for (const spec of [{ table: 'other' }, { backupName: 'other' }])
      await t.throwsAsync(kubernetes().client.patch(`${BACKUPS}/one`, { spec }), { message: /make another Backup/ })
    await kubernetes().client.patch(`${BACKUPS}/one`, { spec: { deletionPolicy: 'Delete' } })
  })

  test('scheduled backups', async t => {
    const schedule = (spec: object, name = `schedule-${++count}`) =>
      make({ table: 'a', ...spec }, name, SCHEDULES, 'ScheduledBackup')
    const made = await schedule({ schedule: '30 2 * * *' }, 'nightly')
    t.like(made.spec, { timeZone: 'UTC', suspend: false })
    for (const good of ['@daily', '*/5 0-6,20 1 JAN mon']) await t.notThrowsAsync(schedule({ schedule: good }))
    for (const bad of ['', 'daily', '* * * *', '* * * * * *', '30  2 * * *', '@often'])
      await t.throwsAsync(schedule({ schedule: bad }), { message: /a schedule has five fields of cron/ }, bad)
    await t.throwsAsync(schedule({ schedule: '@daily', retention: {} }), { message: /at least 1 propert/ })
    await t.throwsAsync(schedule({ schedule: '@daily', retention: { count: 0 } }), {
      message: /greater than or equal to 1/,
    })
    await t.throwsAsync(schedule({ schedule: '@daily' }, 'a'.repeat(53)), { message: /at most 52 characters/ })
    const patch = kubernetes().client.patch(`${SCHEDULES}/nightly`, { spec: { table: 'b' } })
    await t.throwsAsync(patch, { message: /table cannot be changed/ })
  })

  const trigger = (spec: object, name = `trigger-${++count}`) => make(spec, name, TRIGGERS, 'StreamTrigger')

  for (const [what, spec] of takenTriggers)
    test(`a trigger is accepted: ${what}`, async t => {
      await t.notThrowsAsync(trigger({ ...PLAIN_TRIGGER, ...spec }))
    })

  for (const [what, spec, message] of refusedTriggers)
    test(`a trigger is refused: ${what}`, async t => {
      const { message: said } = (await t.throwsAsync(trigger({ ...PLAIN_TRIGGER, ...spec })))!
      t.regex(said, message)
    })

  for (const [what, after, message] of fixedTriggers)
    test(`immutable in a trigger: ${what}`, async t => {
      const { metadata } = await trigger(PLAIN_TRIGGER)
      const patch = kubernetes().client.patch(`${TRIGGERS}/${metadata.name}`, { spec: after })
      t.regex((await t.throwsAsync(patch))!.message, message)
    })

  test('a trigger has the defaults of the Lambda API and its own columns', async t => {
    const { spec } = await trigger(PLAIN_TRIGGER, 'filled')
    t.deepEqual(spec, {
      ...PLAIN_TRIGGER,
      ...{ enabled: true, startingPosition: 'LATEST', batchSize: 100, batchingWindowSeconds: 0 },
      ...{ parallelizationFactor: 1, maximumRecordAgeSeconds: -1, maximumRetryAttempts: -1 },
      ...{ bisectBatchOnFunctionError: false, tumblingWindowSeconds: 0, reportBatchItemFailures: false },
    })
    await kubernetes().client.patch(`${TRIGGERS}/filled`, { spec: { target: 'resize', enabled: false } })
    const ready = { type: 'Ready', status: 'True', reason: 'Enabled', message: '' }
    const conditions = [{ ...ready, lastTransitionTime: '2026-01-01T00:00:00Z' }]
    const status = { state: 'Enabled', lag: '3m', lastResult: 'OK', uuid: 'u', streamArn: 'a', conditions }
    await kubernetes().client.patch(`${TRIGGERS}/filled/status`, { status })
    const { stdout } = await kubernetes().kubectl(['get', 'trigger', 'filled'])
    t.regex(stdout, /NAME +TABLE +TARGET +STATE +READY +LAG +LAST RESULT +AGE/)
    t.regex(stdout, /filled +Orders +resize +Enabled +True +3m +OK /)
  })

  test('columns, short names, the category and scale', async t => {
    const { kubectl, client } = kubernetes()
    await make({ ...PLAIN, billingMode: 'PAY_PER_REQUEST', storage: {} }, 'shown')
    const status = {
      ...{ tableStatus: 'ACTIVE', billingMode: 'PAY_PER_REQUEST', itemCount: 7, tableSizeBytes: 99, partitions: 3 },
      replicas: { wanted: 3, healthy: 2, summary: '2/3' },
      ...{ zones: ['a', 'b'], zoneSummary: 'a,b', storage: { nodes: 4, selector: 'a=b' }, tableName: 'shown' },
      conditions: [
        { type: 'Ready', status: 'True', reason: 'AsWished', message: '', lastTransitionTime: '2026-01-01T00:00:00Z' },
      ],
    }
    await client.patch(`${TABLES}/shown/status`, { status })
    const { stdout } = await kubectl(['get', 'tbl', 'shown'])
    t.regex(stdout, /NAME +STATUS +READY +BILLING +ITEMS +SIZE +PARTITIONS +REPLICAS +ZONES +AGE/)
    t.regex(stdout, /shown +ACTIVE +True +PAY_PER_REQUEST +7 +99 +3 +2\/3 +a,b /)
    await kubectl(['scale', 'table', 'shown', '--replicas=5'])
    const scale = await client.get<{ spec: object; status: object }>(`${TABLES}/shown/scale`)
    t.deepEqual([scale.spec, scale.status], [{ replicas: 5 }, { replicas: 4, selector: 'a=b' }])
    await make({ table: 'a', schedule: '@daily' }, 'listed', SCHEDULES, 'ScheduledBackup')
    await make({ table: 'a' }, 'listed', BACKUPS, 'Backup')
    const all = await kubectl(['get', 'tavola', '-o', 'name'])
    for (const kind of ['table', 'backup', 'scheduledbackup']) t.regex(all.stdout, new RegExp(`${kind}.tavola.dev/`))
    t.regex((await kubectl(['get', 'tsb', 'listed'])).stdout, /NAME +SCHEDULE +TABLE +SUSPENDED +KEPT +LAST +AGE/)
    t.regex((await kubectl(['get', 'tbk', 'listed'])).stdout, /NAME +STATUS +TABLE +SIZE +AGE +PROGRESS/)
  })
}
