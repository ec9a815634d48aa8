/** Changes the table in several regions while they are cut off, and checks that all end with the later changes. */
import { isDeepStrictEqual } from 'node:util'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { DynamoError } from '../../../server/data/model/errors.ts'
import type { Driver } from '../driver.ts'
import { TABLE } from '../requests.ts'
import type { Json } from '../world.ts'
import type { WideNetwork } from './network.ts'
import type { RegionsScript } from './script.ts'

/** The values that DescribeTable and DescribeTimeToLive show, by subject. An index is `attribute:type` or `attribute:dimensions`. */
type View = Record<string, string | undefined>
type Change = { subject: string; value: string | undefined }

const ROUNDS = 2
/** If the clocks differ by less than this pause between two changes, the later one is known. */
const PAUSE_MS = 1200
const REFUSALS = ['ValidationException', 'LimitExceededException', 'ResourceInUseException']

export class TableChanges {
  readonly #network: WideNetwork
  readonly #drivers: Driver[]
  readonly #choices: Random
  readonly #hasCloseClocks: boolean
  #number = 0

  constructor(network: WideNetwork, drivers: Driver[], { seed, setups }: RegionsScript) {
    this.#network = network
    this.#drivers = drivers
    this.#choices = randomOf(seed, 7)
    this.#hasCloseClocks = setups.every(({ clockOffsetMs }) => Math.abs(clockOffsetMs) < PAUSE_MS / 2)
  }

  run(): void {
    const regions = [...this.#drivers.keys()]
    const first = this.#drivers[0]!
    for (let round = 0; round < ROUNDS; round++) {
      const before = viewOf(first)
      const cuts = regions.flatMap(from =>
        regions.filter(to => to !== from).map(to => this.#network.disturb('cut', from, to)),
      )
      const changes = this.#choices.some(6, 10, () => this.#change(this.#choices.pick(this.#drivers))).flat()
      // Some regions resolve a conflict before they have heard of all changes.
      for (const heal of cuts) first.world.time.after(this.#choices.below(3000), heal)
      this.#pause(3000)
      first.waitForNo('the settings converge', () => this.#problems(before, changes), 500)
    }
  }

  #pause(ms: number): void {
    const { time } = this.#drivers[0]!.world
    time.run(() => false, time.now + ms)
  }

  /** Sends one request, and returns what it has changed in its region. */
  #change(driver: Driver): Change[] {
    const before = viewOf(driver)
    const input = this.#draw(before)
    try {
      driver.ask('TimeToLiveSpecification' in input ? 'UpdateTimeToLive' : 'UpdateTable', {
        TableName: TABLE,
        ...input,
      })
    } catch (error) {
      if (!(error instanceof DynamoError && REFUSALS.includes(error.code))) throw error
    }
    // DescribeTable answers from a cache, which may show the change a moment after the response.
    this.#pause(PAUSE_MS)
    driver.wait('the change is complete', () => viewOf(driver).status === 'ACTIVE')
    const after = viewOf(driver)
    const subjects = Object.keys({ ...before, ...after }).filter(subject => before[subject] !== after[subject])
    return subjects.map(subject => ({ subject, value: after[subject] }))
  }

  #draw(view: View): object {
    const choices = this.#choices
    const number = ++this.#number
    const ProvisionedThroughput = { ReadCapacityUnits: 100 + number, WriteCapacityUnits: 100 + number }
    const isProvisioned = view.billing === 'PROVISIONED'
    const updates = Object.keys(view)
      .filter(subject => subject.startsWith('index/') && !isVector(view[subject]))
      .map(subject => ({ Update: { IndexName: subject.slice('index/'.length), ProvisionedThroughput } }))
    const toProvisioned = {
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput,
      GlobalSecondaryIndexUpdates: updates.length > 0 ? updates : undefined,
    }
    return choices.weighted<object>([
      [6, this.#drawIndex(view, isProvisioned ? { ProvisionedThroughput } : {})],
      [3, isProvisioned ? { ProvisionedThroughput } : { OnDemandThroughput: { MaxWriteRequestUnits: 100 + number } }],
      [2, { TimeToLiveSpecification: { Enabled: !view.ttl, AttributeName: view.ttl ?? `ttl${number}` } }],
      [2, { WarmThroughput: { ReadUnitsPerSecond: choices.between(12_000, 20_000) } }],
      [1, isProvisioned ? { BillingMode: 'PAY_PER_REQUEST' } : toProvisioned],
      [0.5, { TableClass: view.class === 'STANDARD' ? 'STANDARD_INFREQUENT_ACCESS' : 'STANDARD' }],
    ])
  }

  #drawIndex(view: View, capacity: object): object {
    const IndexName = `extra${this.#choices.below(4)}`
    const present = view[`index/${IndexName}`]
    if (present)
      return { [isVector(present) ? 'VectorIndexUpdates' : 'GlobalSecondaryIndexUpdates']: [{ Delete: { IndexName } }] }
    const AttributeName = this.#choices.pick(['c', 'c', 'd'])
    const type = this.#choices.pick(['S', 'N', 3, 4])
    const common = { IndexName, Projection: { ProjectionType: 'KEYS_ONLY' } }
    if (typeof type === 'number')
      return {
        VectorIndexUpdates: [
          { Create: { ...common, VectorAttribute: { AttributeName }, Dimensions: type, DistanceFunction: 'COSINE' } },
        ],
      }
    return {
      AttributeDefinitions: [{ AttributeName, AttributeType: type }],
      GlobalSecondaryIndexUpdates: [
        { Create: { ...common, ...capacity, KeySchema: [{ AttributeName, KeyType: 'HASH' }] } },
      ],
    }
  }

  #problems(before: View, changes: Change[]): string[] {
    const views = this.#drivers.map(viewOf)
    const view = views[0]!
    if (view.status !== 'ACTIVE' || !views.every(other => isDeepStrictEqual(other, view)))
      return [JSON.stringify(views)]
    const held = Object.entries(view).map(([subject, value]) => ({ subject, value }))
    const problems = held
      .filter(one => held.some(other => excludes(one, other)))
      .map(({ subject }) => `${subject} conflicts`)
    const history = [...Object.entries(before).map(([subject, value]) => ({ subject, value })), ...changes]
    const warmest = Math.max(...history.filter(({ subject }) => subject === 'warm').map(({ value }) => Number(value)))
    if (Number(view.warm) !== warmest) problems.push(`the warm throughput is ${view.warm}, and not ${warmest}`)
    if (!this.#hasCloseClocks) return problems
    // A switch of the billing mode hides capacities, and an index's capacity ends with the index.
    const hasSwitched = changes.some(({ subject }) => subject === 'billing')
    const isPredicted = (subject: string) =>
      /^(index|ttl|billing|class)/.test(subject) || (subject === 'capacity' && !hasSwitched)
    for (const [at, change] of history.entries()) {
      const { subject, value } = change
      const isReplaced = history.slice(at + 1).some(later => later.subject === subject || excludes(change, later))
      if (isPredicted(subject) && !isReplaced && view[subject] !== value)
        problems.push(`${subject} is ${view[subject]}, but the later change made it ${value}`)
    }
    return problems
  }
}

function isVector(value: string | undefined): boolean {
  return /:\d$/.test(value ?? '')
}

function excludes(...pair: [Change, Change]): boolean {
  if (pair.some(({ value }) => value === 'PROVISIONED')) return pair.some(({ value }) => isVector(value))
  const [one, other] = pair.map(({ subject, value }) => (subject.startsWith('index/') ? value?.split(':') : undefined))
  return !!one && !!other && one[0] === other[0] && one[1] !== other[1]
}

function viewOf({ ask }: Driver): View {
  const { Table } = ask('DescribeTable', { TableName: TABLE })
  const { GlobalSecondaryIndexes = [], VectorIndexes = [], AttributeDefinitions } = Table
  const capacityOf = (part: Json) =>
    `${part.ProvisionedThroughput.WriteCapacityUnits} ${part.OnDemandThroughput?.MaxWriteRequestUnits}`
  const isBuilding = [...GlobalSecondaryIndexes, ...VectorIndexes].some(({ IndexStatus }) => IndexStatus !== 'ACTIVE')
  const view: View = {
    status: isBuilding ? 'UPDATING' : Table.TableStatus,
    billing: Table.BillingModeSummary?.BillingMode ?? 'PROVISIONED',
    capacity: capacityOf(Table),
    warm: `${Table.WarmThroughput.ReadUnitsPerSecond}`,
    class: Table.TableClassSummary?.TableClass ?? 'STANDARD',
    ttl: ask('DescribeTimeToLive', { TableName: TABLE }).TimeToLiveDescription.AttributeName,
  }
  for (const index of GlobalSecondaryIndexes) {
    const name = index.KeySchema[0].AttributeName
    view[`index/${index.IndexName}`] =
      `${name}:${AttributeDefinitions.find((each: Json) => each.AttributeName === name)?.AttributeType}`
    view[`capacity/${index.IndexName}`] = `${capacityOf(index)} ${index.WarmThroughput?.ReadUnitsPerSecond}`
  }
  for (const { IndexName, VectorAttribute, Dimensions } of VectorIndexes)
    view[`index/${IndexName}`] = `${VectorAttribute.AttributeName}:${Dimensions}`
  return view
}
