/** Finds the tables of a CloudFormation, CDK, SAM or Serverless template, and lists everything else as skipped. */
import { parseTaggedYaml, type RepeatedField, type Tree } from '../../../base/files/tagged-yaml.ts'
import { InvalidFile } from '../../../base/files/text-file.ts'
import { syntaxError } from '../../../base/files/yaml.ts'
import { addScaling } from './auto-scaling.ts'
import { Functions, longForm } from './functions.ts'
import { type Place, readGlobalTable } from './global-table.ts'
import { Inputs, quoted } from './inputs.ts'
import { Property } from './property.ts'
import { readSimpleTable, readTable } from './table-properties.ts'
import type { TemplateTable } from './template-table.ts'
import { refusalOf } from './validation.ts'

/** Without a region, that of a serverless.yml is used, or else the default. */
export type TemplateOptions = Partial<Place> & {
  stackName?: string
  values: [name: string, value: string][]
  /** Other templates get the same values, so one that is not used here is no error. */
  sharesValues?: boolean
}

export type Template = {
  tables: TemplateTable[]
  /** A sentence for each resource and property that the tables lack. */
  skipped: string[]
  /** The entries of `skipped` that concern a part of a table or of its auto scaling. */
  leftOut: string[]
  /** A sentence for each value that was assumed, and each fault that does not affect the tables. */
  notes: string[]
  unusedValues: string[]
}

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
const UNUSED_SECTIONS = ['Description', 'Metadata', 'Outputs', 'functions', 'package', 'plugins']
/** These attributes of a resource only tell CloudFormation how to manage it. */
const STACK_ATTRIBUTES = [
  'DependsOn',
  'Metadata',
  'CreationPolicy',
  'DeletionPolicy',
  'UpdatePolicy',
  'UpdateReplacePolicy',
]

const NESTED = 'is a nested stack. Convert its template separately'
const REASONS = new Map([
  ['AWS::CloudFormation::Stack', NESTED],
  ['AWS::Serverless::Application', NESTED],
  ['AWS::Lambda::EventSourceMapping', 'is not converted. A StreamTrigger can replace it'],
  [
    'Custom::DynamoDBReplica',
    'is the table of another region, which is not created. Add it to tableReplicas, or with UpdateTable',
  ],
])

/** Errors: InvalidFile. */
export function readTemplate(text: string, options: TemplateOptions): Template {
  if (text.length > MAX_LENGTH) throw new InvalidFile('the template is larger than 1 MB')
  const { root, repeated } = parseTaggedYaml(text, longForm)
  if (!(root instanceof Map) || !(root.has('Resources') || root.has('resources')))
    throw new InvalidFile('it has no Resources. For the CDK, give a file that ends with .template.json in cdk.out/')
  const reader = new TemplateReader(root, options)
  const harmful = repeated.find(field => reader.mayUse(field))
  if (harmful) throw syntaxError('DUPLICATE_KEY', text, harmful.line)
  const template = reader.read()
  // A misspelled name would silently leave the default in place.
  const [unused] = options.sharesValues ? [] : template.unusedValues
  if (unused !== undefined) throw new InvalidFile(`no table uses ${quoted(unused)}. Check the names after --set`)
  for (const { line, path } of repeated)
    template.notes.push(`Line ${line} repeats the field ${quoted(path.at(-1)!)}, which no table uses.`)
  return template
}

class TemplateReader {
  readonly #withRegions: boolean | undefined
  readonly #inputs: Inputs
  readonly #functions: Functions
  readonly #resources = new Map<string, Resource>()
  readonly #skipped: string[] = []

  constructor(root: Map<string, Tree>, { region, withRegions, stackName, values }: TemplateOptions) {
    this.#withRegions = withRegions
    this.#inputs = new Inputs(values)
    const stack = { region, name: stackName, inputs: this.#inputs, tableName: (id: string) => this.#tableName(id) }
    this.#functions = new Functions(root, stack)
    for (const [id, tree] of this.#functions.section('Resources')) {
      if (id.startsWith('Fn::')) this.#skip(id, 'this function is not evaluated, and may define tables')
      else this.#addResource(id, tree)
    }
  }

  /** Returns false only if the field lies in a part of the template that is skipped. */
  mayUse({ path }: RepeatedField): boolean {
    const [section, id, field] = path[0] === 'resources' && path.length > 1 ? path.slice(1) : path
    if (section === 'Globals') return id === undefined || id === 'SimpleTable'
    if (section !== 'Resources') return !UNUSED_SECTIONS.includes(section!)
    return field === undefined || field === 'Type' || this.#resources.has(id!)
  }

  read(): Template {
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
    const leftOut = used
      .flatMap(({ body }) => body.leftOut())
      .map(part =>
        'reason' in part
          ? `${part.parent.path}: ${part.reason}.`
          : `${part.parent.path}.${quoted(part.name)}: this property is not supported.`,
      )
    const notes = [...this.#inputs.assumptions]
    return { tables, skipped: [...leftOut, ...this.#skipped], leftOut, notes, unusedValues: this.#unusedValues() }
  }

  #addResource(id: string, tree: Tree): void {
    const body = new Property(quoted(id), tree, this.#functions)
    body.ignore(STACK_ATTRIBUTES)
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
          ? readGlobalTable(name, properties, { region: this.#functions.region(), withRegions: this.#withRegions })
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
    const name = this.#inputs.get(id) ?? this.#functions.assuming(true, () => properties?.get('TableName')?.text())
    if (name !== undefined) return name
    const stack = this.#functions.stackName()
    return stack === undefined ? id : `${stack}-${id}`
  }

  #unusedValues(): string[] {
    const isKnown = (name: string) =>
      this.#functions.section('Parameters').has(name) || /^(AWS::|opt:(stage|region)$)/.test(name)
    return this.#inputs.unused().filter(name => !isKnown(name))
  }

  #skip(id: string, reason: string): void {
    this.#skipped.push(`${quoted(id)}: ${reason}.`)
  }
}
