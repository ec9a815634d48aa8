/**
 * Compares the server's input shapes with the installed AWS SDK. It reads the SDK's type declarations, because the
 * schemas that the SDK exports at run time do not say which enum a member has.
 */

import { readdirSync, readFileSync } from 'node:fs'
import test from 'ava'
import { enumeration, integer, type Shape, structure } from '../../../server/gateway/shape/shape.ts'
import { searchShape } from '../../../server/services/dynamodb/items/SearchVectors.ts'
import { createEventSourceMapping } from '../../../server/services/triggers/api/CreateEventSourceMapping.ts'
import { deleteEventSourceMapping } from '../../../server/services/triggers/api/DeleteEventSourceMapping.ts'
import { getEventSourceMapping } from '../../../server/services/triggers/api/GetEventSourceMapping.ts'
import { listEventSourceMappings } from '../../../server/services/triggers/api/ListEventSourceMappings.ts'
import { listTags } from '../../../server/services/triggers/api/ListTags.ts'
import { inapplicable } from '../../../server/services/triggers/api/shape.ts'
import { tagMapping } from '../../../server/services/triggers/api/TagResource.ts'
import { untagMapping } from '../../../server/services/triggers/api/UntagResource.ts'
import { updateEventSourceMapping } from '../../../server/services/triggers/api/UpdateEventSourceMapping.ts'
import { OWN_OPERATIONS, operations, streamsOperations } from '../../helpers/operations.ts'

/** The shape kinds that correspond to the SDK's basic types. */
const KINDS: Record<string, Shape['kind']> = {
  string: 'string',
  boolean: 'boolean',
  number: 'number',
  Date: 'number',
  Uint8Array: 'blob',
  AttributeValue: 'attributeValue',
  'Record<string, AttributeValue>': 'item',
}

class Model {
  readonly #folder: URL
  readonly #declarations: string

  constructor(client: string) {
    this.#folder = new URL(`../../node_modules/@aws-sdk/${client}/dist-types/`, import.meta.url)
    this.#declarations = this.#list('models')
      .map(name => this.#read(`models/${name}`))
      .join('\n')
  }

  operations(): string[] {
    return this.#list('commands').flatMap(name => /^(\w+)Command\.d\.ts$/.exec(name)?.[1] ?? [])
  }

  /** Lists what the SDK can send and the shape does not know. The contents of `refused` members are not compared. */
  gaps({ name, input }: { name: string; input: Shape }, refused: string[] = []): string[] {
    const type = /CommandInput extends (\w+)/.exec(this.#read(`commands/${name}Command.d.ts`))![1]!
    return this.#compare(name, type, input).filter(gap => !refused.some(member => gap.startsWith(`${name}.${member}.`)))
  }

  #compare(path: string, type: string, shape: Shape | undefined): string[] {
    if (shape === undefined) return [`${path} is missing`]
    if (KINDS[type] === shape.kind) return []
    if (shape.kind === 'list' && type.endsWith('[]')) return this.#compare(path, type.slice(0, -2), shape.of)
    const element = /^Record<string, (.+)>$/.exec(type)?.[1]
    if (shape.kind === 'map' && element) return this.#compare(path, element, shape.of)
    const values = this.#body(`export declare const ${type}: {`)
    if (shape.kind === 'enumeration' && values) {
      return [...values.matchAll(/: "(.+)";/g)].flatMap(([, value]) =>
        shape.values.includes(value!) ? [] : `${path} lacks ${value}`,
      )
    }
    const members = this.#body(`export interface ${type} {`)
    if (shape.kind !== 'structure' || !members) return [`${path} is not ${type}`]
    return [...members.matchAll(/(\w+)\??: (.+?)(?: \| undefined)?;/g)].flatMap(([, name, memberType]) =>
      this.#compare(`${path}.${name}`, memberType!, shape.byName.get(name!)?.shape),
    )
  }

  #body(head: string): string | undefined {
    const start = this.#declarations.indexOf(head)
    return start < 0 ? undefined : this.#declarations.slice(start, this.#declarations.indexOf('\n}', start))
  }

  #list(folder: string): string[] {
    return readdirSync(new URL(folder, this.#folder))
  }

  #read(file: string): string {
    return readFileSync(new URL(file, this.#folder), 'utf8').replace(/\/\*\*[\s\S]*?\*\//g, '')
  }
}

for (const [client, served] of [
  ['client-dynamodb', operations.filter(({ name }) => !OWN_OPERATIONS.includes(name))],
  ['client-dynamodb-streams', streamsOperations],
] as const) {
  test(`the server knows every operation, input member and enum value of ${client}`, t => {
    const model = new Model(client)
    t.deepEqual(served.map(({ name }) => name).sort(), model.operations().sort())
    t.deepEqual(
      // SearchVectors has checks of its own in front of its shape.
      served.flatMap(({ name, input }) => model.gaps({ name, input: name === 'SearchVectors' ? searchShape : input })),
      [],
    )
  })
}

test('the server knows every input member of event source mappings', t => {
  const model = new Model('client-lambda')
  const served = [
    createEventSourceMapping,
    deleteEventSourceMapping,
    getEventSourceMapping,
    listEventSourceMappings,
    updateEventSourceMapping,
    listTags,
    tagMapping,
    untagMapping,
  ]
  const refused = [...Object.keys(inapplicable), 'SourceAccessConfigurations']
  t.deepEqual(
    served.flatMap(operation => model.gaps(operation, refused)),
    [],
  )
})

test('the comparison reports missing members, missing enum values and wrong types', t => {
  const input = structure({ StreamArn: integer(), ShardFilter: structure({ Type: enumeration([]) }) })
  const gaps = new Model('client-dynamodb-streams').gaps({ name: 'DescribeStream', input })
  for (const gap of [
    'StreamArn is not string',
    'ShardFilter.Type lacks CHILD_SHARDS',
    'ShardFilter.ShardId is missing',
  ]) {
    t.true(gaps.includes(`DescribeStream.${gap}`), gap)
  }
})
