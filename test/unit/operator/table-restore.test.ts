/** A TableRestore runs at most once, and reports how its revert has ended. */
import test, { type ExecutionContext } from 'ava'
import { type Answer, ApiError } from '../../../operator/dataplane/api.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { type RevertOperation, TABLE_RESTORES, type TableRestore } from '../../../operator/resources/table-restore.ts'
import { conditionOf, timeOf } from '../../../operator/specs/conditions.ts'
import { Teams } from './teams.ts'

const HOUR_MS = 3_600_000
const KEY = 'shop/undo'
const NO_COUNTS = {
  ...{ RevertedItemCount: 0, MergedItemCount: 0, OverwrittenItemCount: 0 },
  ...{ UnchangedItemCount: 0, ExpiredItemCount: 0, SkippedItemCount: 0 },
}

/** Its API ignores client tokens, as the real one does after eight hours, and lists one operation per page. */
class Restores extends Teams {
  /** The newest operation is the first. */
  readonly operations: RevertOperation[] = []
  readonly requests: Answer[] = []
  startError: ApiError | undefined
  losesAnswer = false
  override api = { call: async (name: string, input: Answer) => structuredClone(this.#answer(name, input)) }
  readonly #begin = this.clock.now()

  /** The times are hours since the test began. */
  spec(revert: object = {}, startBefore = 1) {
    const at = (hours: number) => timeOf(this.#begin + hours * HOUR_MS)
    const period = { from: at(-2), to: at(-1), onConflict: 'Skip' }
    return { table: 'orders', startBefore: at(startBefore), revert: { ...period, ...revert } }
  }

  restore(key = KEY): TableRestore | undefined {
    return this.kubernetes.get(TABLE_RESTORES.plural, key)
  }

  /** Returns the phase, and the one true condition with its reason. */
  state(key = KEY): string {
    const { phase, conditions = [] } = this.restore(key)!.status!
    return [phase, ...conditions.flatMap(each => (each.status === 'True' ? [each.type, each.reason] : []))].join(' ')
  }

  async progress(operation: object, revert: object = {}): Promise<void> {
    Object.assign(Object.assign(this.operations[0]!, operation).Revert, revert)
    await this.pass()
  }

  /** Moves all clocks, without running the timers in between. */
  jump(hours: number): void {
    for (const clock of ['operator', 'Kubernetes', 'Tavola'] as const) this.ahead[clock] += hours * HOUR_MS
  }

  #answer(name: string, input: Answer): object {
    const operation = this.operations.find(each => each.BulkOperationArn === input.BulkOperationArn)
    if (name === 'StartBulkRevertItems') return this.#start(input)
    if (name === 'ListBulkOperations') {
      const next = Number(input.NextToken ?? 0) + 1
      const NextToken = next < this.operations.length ? String(next) : undefined
      return { BulkOperationsSummaryList: this.operations.slice(next - 1, next), NextToken }
    }
    if (!name.endsWith('BulkOperation')) return {}
    if (!operation) throw new ApiError('ResourceNotFoundException', 'There is no such operation.')
    if (name === 'CancelBulkOperation') operation.BulkOperationStatus = 'CANCELLING'
    return { BulkOperationDescription: operation }
  }

  #start(input: Answer): object {
    if (this.startError) throw this.startError
    this.operations.unshift({
      BulkOperationArn: `operation/${this.requests.push(input)}`,
      BulkOperationStatus: 'IN_PROGRESS',
      ClientToken: input.ClientToken,
      StartTime: this.clock.now() / 1000,
      TableDetails: [{ TableId: 'id of orders' }],
      ProcessedItemCount: 0,
      Revert: { CollectedPercent: 0, ...NO_COUNTS },
    })
    if (this.losesAnswer) throw new ApiError('NoAnswer', 'The connection broke.')
    return { BulkOperationDescription: this.operations[0] }
  }
}

async function start(t: ExecutionContext): Promise<Restores> {
  const setup = new Restores()
  t.teardown(() => setup.leave())
  await setup.operate()
  await setup.make('orders')
  await setup.become('orders', { createdAt: setup.clock.now() - 3 * HOUR_MS })
  await setup.pass()
  return setup
}

test('a revert gets the whole spec, and its status has the progress, the counts and the undo times', async t => {
  const setup = await start(t)
  const spec = setup.spec({
    ...{ eventNames: ['MODIFY'], onConflict: 'Merge', maxWriteRequestUnits: 50, filterExpression: '#r = :r' },
    ...{ expressionAttributeNames: { '#r': 'release' }, expressionAttributeValues: '{":r":{"N":"412"}}' },
  })
  await setup.apply(TABLE_RESTORES, KEY, spec)
  t.like(setup.requests[0], {
    ...{ TableName: 'orders', EventNames: ['MODIFY'], OnConflict: 'MERGE', MaxWriteRequestUnits: 50 },
    ...{ RevertFromTime: Date.parse(spec.revert.from) / 1000, RevertToTime: Date.parse(spec.revert.to) / 1000 },
    ...{ FilterExpression: '#r = :r', ExpressionAttributeNames: { '#r': 'release' } },
    ExpressionAttributeValues: { ':r': { N: '412' } },
  })
  t.is(setup.state(), 'Collecting Reconciling Collecting')
  const ChangedItemCounts = { INSERT: 1, MODIFY: 7, REMOVE: 2 }
  await setup.progress({ ProcessedItemCount: 5 }, { ChangedItemCounts, RevertedItemCount: 5 })
  const writing = { phase: 'Writing', progress: { percent: 75 }, changes: { inserted: 1, modified: 7, removed: 2 } }
  t.like(setup.restore()!.status, writing)
  await setup.progress({ ProcessedItemCount: 6 })
  t.is(setup.restore()!.status!.items!.processed, 5)
  await setup.pass(30_000)
  t.is(setup.restore()!.status!.items!.processed, 6)

  const undo = { UndoFromTime: 1799416920.001, UndoToTime: 1799416921.25 }
  await setup.progress({ BulkOperationStatus: 'COMPLETED', ProcessedItemCount: 10 }, { MergedItemCount: 5, ...undo })
  t.is(setup.state(), 'Completed Ready Completed')
  t.like(setup.restore(), {
    metadata: { finalizers: [] },
    status: {
      progress: undefined,
      items: { processed: 10, reverted: 5, merged: 5, skipped: 0 },
      undo: { from: '2027-01-08T14:02:00.001Z', to: '2027-01-08T14:02:01.250Z' },
    },
  })
  t.is(setup.requests.length, 1)
})

for (const [BulkOperationStatus, state, message] of [
  ['COMPLETED_WITH_ERRORS', 'Incomplete Stalled Incomplete', /skipped 2 of 9 items/],
  ['CANCELLED', 'Cancelled Stalled Cancelled', /cancelled after 9 items/],
  ['FAILED', 'Failed Stalled RevertFailed', /Gap: The history has a gap/],
] as const)
  test(`a revert that is ${BulkOperationStatus} is stalled, and is not repeated`, async t => {
    const setup = await start(t)
    await setup.apply(TABLE_RESTORES, KEY, setup.spec())
    const failure = { FailureCode: 'Gap', FailureMessage: 'The history has a gap.' }
    await setup.progress({ BulkOperationStatus, ProcessedItemCount: 9, ...failure }, { SkippedItemCount: 2 })
    await setup.restart()
    t.is(setup.state(), state)
    t.regex(conditionOf(setup.restore()!, 'Stalled')!.message, message)
    t.is(setup.requests.length, 1)
  })

test('neither a lost answer nor a crash before the status is written starts a second revert', async t => {
  const setup = await start(t)
  setup.losesAnswer = true
  setup.kubernetes.before = async ({ path }) => {
    if (path.endsWith('/undo/status')) throw new KubeError(500, 'InternalError', 'The status is not written.')
  }
  await setup.apply(TABLE_RESTORES, KEY, setup.spec({}, 20))
  t.is(setup.restore()!.status, undefined)
  await setup.restart(() => {
    setup.kubernetes.before = async () => {}
    setup.jump(10)
  })
  t.is(setup.restore()!.status!.bulkOperationArn, 'operation/1')
  t.is(setup.requests.length, 1)
})

test('a resource that is created again shows its first run, and another startBefore runs anew', async t => {
  const setup = await start(t)
  await setup.apply(TABLE_RESTORES, KEY, setup.spec())
  await setup.progress({ BulkOperationStatus: 'COMPLETED' })
  await setup.apply(TABLE_RESTORES, 'shop/again', setup.spec({}, 2))
  t.is(setup.requests.length, 2)
  await setup.remove(TABLE_RESTORES, KEY)
  await setup.apply(TABLE_RESTORES, 'shop/renamed', setup.spec())
  await setup.restart(() => setup.jump(90 * 24))
  await setup.apply(TABLE_RESTORES, KEY, setup.spec())
  for (const key of [KEY, 'shop/renamed'])
    t.like(setup.restore(key)!.status, { phase: 'Completed', bulkOperationArn: 'operation/1' })

  await setup.remove(TABLE_RESTORES, KEY)
  setup.operations.length = 0
  await setup.apply(TABLE_RESTORES, KEY, setup.spec())
  t.is(setup.state(), 'Expired Stalled Expired')
  await setup.pass()
  t.is(setup.state('shop/again'), 'Failed Stalled OperationUnknown')
  t.is(setup.requests.length, 2)
})

test('an invalid spec never starts, even when its times have come closer', async t => {
  const setup = await start(t)
  const specs = {
    'shop/far': setup.spec({}, 25),
    'shop/future': setup.spec({ to: timeOf(setup.clock.now() + HOUR_MS) }, 5),
    'shop/values': setup.spec({ expressionAttributeValues: '{' }, 5),
  }
  for (const [key, spec] of Object.entries(specs)) await setup.apply(TABLE_RESTORES, key, spec)
  await setup.restart(() => setup.jump(2))
  for (const key of Object.keys(specs)) t.is(setup.state(key), 'Failed Stalled InvalidSpec', key)
  t.deepEqual(setup.requests, [])
})

test('a busy table and a late archive make it wait until startBefore, and a refusal is final', async t => {
  const setup = await start(t)
  setup.startError = new ApiError('ResourceInUseException', 'The table is busy.')
  await setup.apply(TABLE_RESTORES, KEY, setup.spec())
  for (const [code, message] of Object.entries({
    ResourceInUseException: 'Table has ongoing bulk operations',
    LimitExceededException: 'Subscriber limit exceeded',
    InvalidRestoreTimeException: "The history of table 'orders' is archived only until '2027-01-08T14:02:00.000Z'",
  })) {
    setup.startError = new ApiError(code, message)
    await setup.pass()
    t.is(setup.state(), 'Pending Reconciling Waiting', code)
  }
  await setup.restart(() => setup.jump(1))
  setup.startError = new ApiError('InvalidRestoreTimeException', 'The history has a gap.')
  await setup.apply(TABLE_RESTORES, 'shop/gap', setup.spec({}, 2))
  setup.startError = undefined
  await setup.restart()
  t.deepEqual([setup.state(), setup.state('shop/gap')], ['Expired Stalled Expired', 'Failed Stalled Refused'])
  t.deepEqual(setup.requests, [])
})

test('a period that is just ending is awaited', async t => {
  const setup = await start(t)
  await setup.apply(TABLE_RESTORES, KEY, setup.spec({ to: timeOf(setup.clock.now() + 30_000) }))
  t.is(setup.state(), 'Pending Reconciling Waiting')
  await setup.pass(30_000)
  t.is(setup.state(), 'Collecting Reconciling Collecting')
})

test('an operator whose clock is behind does not start an expired revert', async t => {
  const setup = await start(t)
  await setup.restart(() => Object.assign(setup.ahead, { Kubernetes: 2 * HOUR_MS, Tavola: 2 * HOUR_MS }))
  await setup.apply(TABLE_RESTORES, KEY, setup.spec())
  t.is(setup.state(), 'Pending Stalled OperatorClockSkew')
  setup.ahead.operator = 2 * HOUR_MS
  await setup.pass()
  t.is(setup.state(), 'Expired Stalled Expired')
  t.deepEqual(setup.requests, [])
})

test("neither another namespace's table nor a successor under the name is reverted", async t => {
  const setup = await start(t)
  await setup.make('orders', {}, { namespace: 'bank' })
  await setup.apply(TABLE_RESTORES, 'bank/undo', setup.spec())
  t.is(setup.state('bank/undo'), 'Pending Reconciling NoTable')

  await setup.apply(TABLE_RESTORES, KEY, { ...setup.spec(), table: 'carts' })
  await setup.make('carts')
  await setup.become('carts', { createdAt: setup.clock.now() })
  await setup.pass()
  t.is(setup.state(), 'Failed Stalled TableReplaced')
  t.deepEqual(setup.requests, [])
})

test('deleting the resource cancels its revert, waits for the end, and leaves the undo times in an event', async t => {
  const setup = await start(t)
  await setup.apply(TABLE_RESTORES, KEY, setup.spec())
  await setup.remove(TABLE_RESTORES, KEY)
  t.is(setup.state(), 'Cancelling Reconciling Cancelling')
  await setup.progress({ BulkOperationStatus: 'CANCELLED' }, { UndoFromTime: 1799416920, UndoToTime: 1799416921 })
  t.is(setup.restore(), undefined)
  t.regex(setup.events.at(-1)!, /^Cancelled: .* revert from 2027-01-08T14:02:00.000Z to 2027-01-08T14:02:01.000Z/)

  await setup.apply(TABLE_RESTORES, KEY, { ...setup.spec(), table: 'missing' })
  await setup.remove(TABLE_RESTORES, KEY)
  t.is(setup.restore(), undefined)
  t.is(setup.requests.length, 1)
})
