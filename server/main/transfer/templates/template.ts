/** Finds the tables of a CloudFormation, CDK, SAM or Serverless template, and lists everything else as skipped. */
import { parseTaggedYaml, type Tree } from '../../../base/tagged-yaml.ts'
import { InvalidFile } from '../../../base/text-file.ts'
import { addScaling } from './auto-scaling.ts'
import { Functions, longForm } from './functions.ts'
import { type Place, readGlobalTable } from './global-table.ts'
import { Inputs, quoted } from './inputs.ts'
import { Property } from './property.ts'
import { readSimpleTable, readTable } from './table-properties.ts'
import type { TemplateTable } from './template-table.ts'
import { refusalOf } from './validation.ts'

export type TemplateOptions = Place & { stackName?: string; values: [name: string, value: string][] }

/** `skipped` has a sentence for each resource and property that the tables lack. */
export type Template = { tables: TemplateTable[]; skipped: string[] }

type Resource = { id: string; type: string; body: Property }

/** These are CloudFormation's limits for a template and for its resources. */
const MAX_LENGTH = 1024 * 1024
const MAX_RESOURCES = 500

const TABLE = 'AWS::DynamoDB::Table'
const GLOBAL_TABLE = 'AWS::DynamoDB::GlobalTable'
const SIMPLE_TABLE = 'AWS::Serverless::SimpleTable'
const TARGET = 'AWS::ApplicationAutoScaling::ScalableTarget'
const POLICY = 'AWS::ApplicationAutoScaling::ScalingPolicy'
const TABLES = [TABLE, GLOBAL_TABLE, SIMPLE_TABLE]

const NESTED = 'is a nested stack. Convert its template separately'
const REASONS = new Map([
  ['AWS::CloudFormation::Stack', NESTED],
  ['AWS::Serverless::Application', NESTED],
  ['AWS::Lambda::EventSourceMapping', 'is not converted. A StreamTrigger can replace it'],
  [
    'Custom::DynamoDBReplica',
    'is a replica in another region, which is not created. Add it to tableReplicas, or with UpdateTable',
  ],
])

/** Errors: InvalidFile. */
export function readTemplate(text: string, options: TemplateOptions): Template {
  if (text.length > MAX_LENGTH) throw new InvalidFile('the template is larger than 1 MB')
  const root = parseTaggedYaml(text, longForm)
  if (!(root instanceof Map) || !(root.has('Resources') || root.has('resources')))
    throw new InvalidFile('it has no Resources. For the CDK, give a file that ends with .template.json in cdk.out/')
  return new TemplateReader(root, options).read()
}

class TemplateReader {
  readonly #place: Place
  readonly #inputs: Inputs
  readonly #functions: Functions
  readonly #resources = new Map<string, Resource>()
  readonly #skipped: string[] = []

  constructor(root: Map<string, Tree>, { region, withReplicas, stackName, values }: TemplateOptions) {
    this.#place = { region, withReplicas }
    this.#inputs = new Inputs(values)
    const stack = { region, name: stackName, inputs: this.#inputs, tableName: (id: string) => this.#tableName(id) }
    this.#functions = new Functions(root, stack)
  }

  read(): Template {
    for (const [id, tree] of this.#functions.section('Resources')) {
      if (id.startsWith('Fn::')) this.#skip(id, 'this function is not evaluated, and may define tables')
      else this.#addResource(id, tree)
    }
    const used = [...this.#resources.values()].filter(resource => this.#isCreated(resource))
    if (used.length > MAX_RESOURCES) throw new InvalidFile(`it has more than ${MAX_RESOURCES} resources`)
    const tables = used.filter(({ type }) => TABLES.includes(type)).map(resource => this.#table(resource))
    for (const same of Map.groupBy(tables, table => table.input.TableName).values())
      if (same.length > 1)
        throw new InvalidFile(
          `${quoted(same[0]!.logicalId)} and ${quoted(same[1]!.logicalId)} have the same table name`,
        )
    const ofType = (type: string) =>
      new Map(used.filter(each => each.type === type).map(({ id, body }) => [id, body.required('Properties')]))
    addScaling(tables, ofType(TARGET), ofType(POLICY))
    this.#checkInputs()
    const leftOut = used.flatMap(({ body }) => body.get('Properties')?.leftOut() ?? [])
    return { tables, skipped: [...leftOut, ...this.#skipped] }
  }

  #addResource(id: string, tree: Tree): void {
    const body = new Property(quoted(id), tree, this.#functions)
    const type = body.required('Type').text()
    if ([...TABLES, TARGET, POLICY].includes(type)) this.#resources.set(id, { id, type, body })
    else this.#skip(id, `${quoted(type)} ${REASONS.get(type) ?? 'is not a table'}`)
  }

  #isCreated({ id, body }: Resource): boolean {
    const condition = body.get('Condition')
    if (!condition || condition.evaluate(() => this.#functions.isTrue(condition.text()))) return true
    this.#skip(id, `its condition ${quoted(condition.text())} is false`)
    return false
  }

  #table({ id, type, body }: Resource): TemplateTable {
    const name = this.#tableName(id)!
    const properties = body.get('Properties') ?? new Property(`${body.path}.Properties`, new Map(), this.#functions)
    const globals = () =>
      new Property('Globals', this.#functions.section('Globals'), this.#functions).get('SimpleTable')
    const table =
      type === TABLE
        ? readTable(name, properties)
        : type === GLOBAL_TABLE
          ? readGlobalTable(name, properties, this.#place)
          : readSimpleTable(name, properties, globals())
    const refusal = refusalOf(table)
    if (refusal !== undefined) body.fail(`DynamoDB refuses this table: ${quoted(refusal)}`)
    return { ...table, logicalId: id, isDeletedWithStack: body.get('DeletionPolicy')?.text() === 'Delete' }
  }

  /** CloudFormation adds a random suffix to the name of an unnamed table. This name stays the same. */
  #tableName(id: string): string | undefined {
    const resource = this.#resources.get(id)
    if (!resource || !TABLES.includes(resource.type)) return undefined
    const properties = resource.body.get('Properties')
    properties?.raw('TableName')
    const name = this.#inputs.get(id) ?? properties?.get('TableName')?.text()
    if (name !== undefined) return name
    const stack = this.#functions.stackName()
    return stack === undefined ? id : `${stack}-${id}`
  }

  /** A misspelled name would silently leave the default in place. */
  #checkInputs(): void {
    const isKnown = (name: string) =>
      this.#functions.section('Parameters').has(name) || /^(AWS::|opt:stage$)/.test(name)
    const unknown = this.#inputs.unused().find(name => !isKnown(name))
    if (unknown !== undefined) throw new InvalidFile(`no table uses ${quoted(unknown)}. Check the names after --set`)
  }

  #skip(id: string, reason: string): void {
    this.#skipped.push(`${quoted(id)}: ${reason}.`)
  }
}
