/** Evaluates CloudFormation's parameters, conditions and intrinsic functions. */
import type { Tree } from '../../../base/files/tagged-yaml.ts'
import { InvalidFile } from '../../../base/files/text-file.ts'
import { ExpansionBudget, type Inputs, MissingValue, quoted } from './inputs.ts'
import { DEFAULT_REGION, ServerlessVariables } from './serverless-variables.ts'

export type Stack = {
  region?: string
  name?: string
  inputs: Inputs
  /** Returns the name of the table that has this logical ID, if there is one. */
  tableName(logicalId: string): string | undefined
}

/** It does not depend on the file's folder, so that tables have the same names on every machine. */
const ASSUMED_STACK_NAME = 'stack'

/** Turns a short tag such as `!Sub` into the long form. */
export function longForm(tag: string, value: Tree): Tree {
  return new Map([[tag === 'Ref' || tag === 'Condition' ? tag : `Fn::${tag}`, value]])
}

/** Nothing is evaluated before it is asked for, so unused parts of a template cannot fail. Errors: InvalidFile. */
export class Functions {
  readonly budget = new ExpansionBudget()
  readonly #sections: Map<string, Tree>
  readonly #stack: Stack
  readonly #variables: ServerlessVariables
  readonly #conditions = new Map<string, boolean>()
  #mayAssume = true

  constructor(root: Map<string, Tree>, stack: Stack) {
    this.#stack = stack
    this.#variables = new ServerlessVariables(root, stack.inputs, this.budget, stack.region)
    this.#sections = root.has('resources') && !root.has('Resources') ? this.#merge(root.get('resources')!) : root
  }

  section(name: string): Map<string, Tree> {
    const section = this.#variables.expand(this.#sections.get(name) ?? null) ?? new Map()
    if (section instanceof Map) return section
    throw new InvalidFile(`${name} must be a mapping`)
  }

  stackName(): string | undefined {
    return this.#stack.inputs.get('AWS::StackName') ?? this.#stack.name ?? this.#variables.stackName()
  }

  region(): string {
    return this.#variables.region()
  }

  /** A policy names the table by its ARN, which has the server's region. It would not apply with another one. */
  checkRegionForPolicy(): void {
    if (this.#variables.givenRegion() === undefined && this.region() !== DEFAULT_REGION)
      throw new InvalidFile(
        `the provider's region is ${quoted(this.region())}. Confirm the server's region with --region`,
      )
  }

  /** An assumed name of the stack is harmless in names and tags, but not in policies, keys and conditions. */
  assuming<T>(mayAssume: boolean, work: () => T): T {
    const before = this.#mayAssume
    this.#mayAssume = mayAssume
    try {
      return work()
    } finally {
      this.#mayAssume = before
    }
  }

  /** Evaluates the outermost function. The members of the result are not evaluated. AWS::NoValue gives null. */
  resolve(tree: Tree): Tree {
    return this.budget.step(() => {
      const node = this.#variables.expand(tree)
      if (!(node instanceof Map)) return node
      if (node.has('Fn::Transform')) throw unsupported('Fn::Transform')
      if (node.size !== 1) return node
      const [name, argument] = node.entries().next().value!
      return name === 'Ref' || name.startsWith('Fn::') ? this.#call(name, argument) : node
    })
  }

  /** Replaces references such as `{{resolve:ssm:name}}`, which CloudFormation does after all functions. */
  replaceDynamicReferences(text: string): string {
    const parts = text.split(/(\{\{resolve:[^{}]*\}\})/)
    return this.budget.join(
      parts.map((part, i) => (i % 2 === 0 ? part : this.#stack.inputs.require(part.slice(2, -2)))),
    )
  }

  isTrue(condition: string): boolean {
    const tree = this.section('Conditions').get(condition)
    if (tree === undefined) throw new InvalidFile(`the condition ${quoted(condition)} is not defined`)
    if (!this.#conditions.has(condition))
      this.#conditions.set(
        condition,
        this.assuming(false, () => this.#test(tree)),
      )
    return this.#conditions.get(condition)!
  }

  /** The `resources` of a serverless.yml are a template or a list of templates. */
  #merge(resources: Tree): Map<string, Tree> {
    const sections = new Map<string, Map<string, Tree>>()
    for (const part of [this.#variables.expand(resources)].flat()) {
      const template = this.#variables.expand(part)
      if (!(template instanceof Map)) continue
      for (const [name, tree] of template) {
        const section = this.#variables.expand(tree)
        this.budget.spend(section instanceof Map ? section.size + 1 : 1)
        if (!(section instanceof Map)) continue
        if (!sections.has(name)) sections.set(name, new Map())
        for (const [id, value] of section) {
          if (sections.get(name)!.has(id)) throw new InvalidFile(`${quoted(id)} is defined twice under resources`)
          sections.get(name)!.set(id, value)
        }
      }
    }
    return sections
  }

  #call(name: string, argument: Tree): Tree {
    const take = (...counts: number[]) => this.#arguments(name, argument, counts)
    switch (name) {
      case 'Ref':
        return this.#ref(this.#text(argument))
      case 'Fn::GetAtt':
        return this.#attribute((Array.isArray(argument) ? take(2) : [argument]).map(part => this.#text(part)).join('.'))
      case 'Fn::ImportValue':
        return this.#stack.inputs.require(this.#text(argument))
      case 'Fn::If': {
        const [condition, ifTrue, ifFalse] = take(3)
        return this.resolve(this.isTrue(this.#text(condition!)) ? ifTrue! : ifFalse!)
      }
      case 'Fn::Sub': {
        const [text, values = null] = Array.isArray(argument) ? take(1, 2) : [argument]
        return this.#substitute(this.#text(text!), values)
      }
      case 'Fn::Join': {
        const [separator, list] = take(2)
        const parts = this.#list(list!).map(part => this.resolve(part))
        return this.budget.join(parts.filter(part => part !== null).map(asText), this.#text(separator!))
      }
      case 'Fn::Split': {
        const [separator, text] = take(2)
        return this.#text(text!).split(this.#text(separator!))
      }
      case 'Fn::Select': {
        const [index, list] = take(2)
        const position = this.#text(index!)
        const selected = /^\d+$/.test(position) ? this.#list(list!)[Number(position)] : undefined
        if (selected === undefined) throw new InvalidFile(`Fn::Select finds no element ${quoted(position)}`)
        return this.resolve(selected)
      }
      case 'Fn::FindInMap':
        return this.#findInMap(take(3, 4))
      default:
        throw unsupported(name)
    }
  }

  #ref(name: string): Tree {
    const parameter = this.section('Parameters').get(name)
    if (parameter instanceof Map) return this.#parameter(name, parameter)
    return this.#stack.inputs.get(name) ?? this.#stack.tableName(name) ?? this.#pseudoParameter(name)
  }

  #parameter(name: string, parameter: Map<string, Tree>): Tree {
    const type = this.#text(parameter.get('Type') ?? 'String')
    // The default of such a parameter is the name under which AWS keeps the value.
    const fallback = type.startsWith('AWS::SSM::Parameter::Value') ? null : (parameter.get('Default') ?? null)
    const value =
      fallback === null ? this.#stack.inputs.require(name) : (this.#stack.inputs.get(name) ?? this.#text(fallback))
    if (type.includes('List'))
      return this.budget
        .text(value)
        .split(',')
        .map(part => part.trim())
    const allowed = this.#list(parameter.get('AllowedValues') ?? []).map(each => this.#text(each))
    if (allowed.length > 0 && !allowed.includes(value))
      throw new InvalidFile(
        `the parameter ${quoted(name)} must be one of ${allowed.slice(0, 20).map(quoted).join(', ')}`,
      )
    return value
  }

  #pseudoParameter(name: string): Tree {
    if (name === 'AWS::NoValue') return null
    const known = new Map([
      ['AWS::Region', () => this.region()],
      ['AWS::Partition', () => 'aws'],
      ['AWS::URLSuffix', () => 'amazonaws.com'],
      ['AWS::StackName', () => this.stackName() ?? this.#assumedStackName()],
    ])
    const value = known.get(name)?.()
    if (value === undefined) throw new MissingValue(name)
    return value
  }

  #assumedStackName(): string | undefined {
    if (!this.#mayAssume) return undefined
    return this.#stack.inputs.assume('the name of the stack', ASSUMED_STACK_NAME, '--set AWS::StackName=NAME')
  }

  #attribute(name: string): string {
    const given = this.#stack.inputs.get(name)
    if (given !== undefined) return given
    const table = name.endsWith('.Arn') ? this.#stack.tableName(name.slice(0, -'.Arn'.length)) : undefined
    if (table === undefined) throw new MissingValue(name)
    return `arn:aws:dynamodb:${this.region()}:${this.#stack.inputs.require('AWS::AccountId')}:table/${table}`
  }

  #substitute(text: string, values: Tree): string {
    const variable = (name: string) => {
      if (name.startsWith('!')) return `\${${name.slice(1)}}`
      if (values instanceof Map && values.has(name)) return this.#text(values.get(name)!)
      return this.budget.step(() => (name.includes('.') ? this.#attribute(name) : asText(this.#ref(name.trim()))))
    }
    return this.budget.join(text.split(/\$\{([^{}]*)\}/).map((part, i) => (i % 2 === 0 ? part : variable(part))))
  }

  #findInMap([map, first, second, options]: Tree[]): Tree {
    const keys = [map!, first!, second!].map(key => this.#text(key))
    const child = (tree: Tree | undefined, key: string) => (tree instanceof Map ? tree.get(key) : undefined)
    const found = keys.reduce(child, this.section('Mappings')) ?? child(options, 'DefaultValue')
    if (found === undefined) throw new InvalidFile(`Fn::FindInMap finds nothing at ${quoted(keys.join('.'))}`)
    return this.resolve(found)
  }

  #test(tree: Tree): boolean {
    return this.budget.step(() => {
      const [name, argument] = tree instanceof Map && tree.size === 1 ? tree.entries().next().value! : ['', null]
      if (name === 'Condition') return this.isTrue(this.#text(argument))
      if (name === 'Fn::Not') return !this.#test(this.#arguments(name, argument, [1])[0]!)
      if (name === 'Fn::And') return this.#list(argument).every(part => this.#test(part))
      if (name === 'Fn::Or') return this.#list(argument).some(part => this.#test(part))
      if (name !== 'Fn::Equals') {
        const value = this.resolve(tree)
        if (value === 'true' || value === 'false') return value === 'true'
        throw new InvalidFile('a condition must be Fn::Equals, Fn::And, Fn::Or, Fn::Not or another condition')
      }
      const [left, right] = this.#arguments(name, argument, [2]).map(side => asText(this.resolve(side) ?? ''))
      return left === right
    })
  }

  #arguments(name: string, argument: Tree, counts: number[]): Tree[] {
    if (Array.isArray(argument) && counts.includes(argument.length)) return argument
    throw new InvalidFile(`${name} needs a list of ${counts.join(' or ')} values`)
  }

  #text(tree: Tree): string {
    return asText(this.resolve(tree))
  }

  #list(tree: Tree): Tree[] {
    const list = this.resolve(tree)
    if (Array.isArray(list)) return list
    throw new InvalidFile('a function needs a list, but gets another value')
  }
}

function asText(tree: Tree): string {
  if (typeof tree === 'string') return tree
  throw new InvalidFile('a function needs a text, but gets a list, a mapping or no value')
}

function unsupported(name: string): InvalidFile {
  return new InvalidFile(`the function ${quoted(name)} is not supported. Replace it with its value`)
}
