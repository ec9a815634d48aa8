/** Replaces the Serverless Framework's variables, such as `${self:service}` and `${opt:stage, 'dev'}`. */
import type { Tree } from '../../../base/files/tagged-yaml.ts'
import { InvalidFile } from '../../../base/files/text-file.ts'
import { type ExpansionBudget, type Inputs, MissingValue, quoted } from './inputs.ts'

/** Other texts in `${}` belong to Fn::Sub, or to policies, which have `${aws:username}`. */
const START = /\$\{ *(?:(?:self|opt|env|sls|param):|(?:ssm|cf|s3|file)[:(]|aws:(?:region|accountId))/
/** The next alternative is used if one of these has no value. The other sources might have one on AWS. */
const OPTIONAL = /^(self|opt|env|param):/

/** This is the default of the framework, and of Tavola's `--region`. */
export const DEFAULT_REGION = 'us-east-1'

export class ServerlessVariables {
  readonly #root: Tree
  readonly #inputs: Inputs
  readonly #budget: ExpansionBudget
  readonly #region: string | undefined

  /** `region` is the value of `--region`, if it was given. */
  constructor(root: Tree, inputs: Inputs, budget: ExpansionBudget, region: string | undefined) {
    this.#root = root
    this.#inputs = inputs
    this.#budget = budget
    this.#region = region
  }

  /** A text that consists of one variable can become a list or a mapping. Errors: InvalidFile. */
  expand(tree: Tree): Tree {
    if (typeof tree !== 'string') return tree
    const start = this.#budget.text(tree).search(START)
    if (start < 0) return tree
    return this.#budget.step(() => {
      const { alternatives, end } = splitVariable(tree, start)
      const value = this.#firstOf(alternatives)
      if (start === 0 && end === tree.length) return value
      return this.#budget.join([tree.slice(0, start), asText(value), asText(this.expand(tree.slice(end)))])
    })
  }

  /** Returns undefined unless the template is a serverless.yml. */
  stackName(): string | undefined {
    const own = this.#at(['provider', 'stackName'])
    if (own !== undefined) return asText(own)
    const service = this.#service()
    return service === undefined ? undefined : `${asText(service)}-${this.#stage()}`
  }

  /** The options take precedence over the provider's region. */
  region(): string {
    return this.givenRegion() ?? asText(this.#at(['provider', 'region']) ?? this.#defaultRegion())
  }

  givenRegion(): string | undefined {
    return this.#inputs.get('opt:region') ?? this.#region
  }

  #firstOf(alternatives: string[]): Tree {
    const missing: string[] = []
    for (const alternative of alternatives) {
      const literal = /^'(.*)'$|^"(.*)"$|^(-?[\d.]+|true|false)$/s.exec(alternative)
      if (literal) return this.expand(literal[1] ?? literal[2] ?? literal[3]!)
      if (alternative.startsWith('${')) return this.expand(alternative)
      const name = asText(this.expand(alternative))
      const value = this.#inputs.get(name) ?? this.#lookUp(name)
      if (value !== undefined) return value
      if (!OPTIONAL.test(name)) throw new MissingValue(name)
      missing.push(name)
    }
    if (missing.includes('self:provider.stage')) return this.#stage()
    if (missing.includes('self:provider.region')) return this.region()
    throw new MissingValue(missing[0]!)
  }

  #lookUp(name: string): Tree | undefined {
    if (name.startsWith('file('))
      throw new InvalidFile(
        `${quoted(name)} refers to another file. Convert the template that "serverless package" writes to .serverless/`,
      )
    if (name === 'sls:stage') return this.#stage()
    if (name === 'aws:region') return this.region()
    if (name === 'opt:region') return this.#region
    if (name === 'self:service' || name === 'self:service.name') return this.#service()
    if (name.startsWith('self:')) return this.#at(name.slice('self:'.length).split('.'))
    if (!name.startsWith('param:')) return undefined
    const key = name.slice('param:'.length)
    const of = (stage: string) => this.#at(['stages', stage, 'params', key]) ?? this.#at(['params', stage, key])
    return of(this.#stage()) ?? of('default')
  }

  #service(): Tree | undefined {
    return this.#at(['service', 'name']) ?? this.#at(['service'])
  }

  #stage(): string {
    return this.#inputs.get('opt:stage') ?? asText(this.#at(['provider', 'stage']) ?? this.#defaultStage())
  }

  #defaultStage(): string {
    return this.#inputs.assume('the stage', 'dev', '--set opt:stage=STAGE')
  }

  #defaultRegion(): string {
    return this.#inputs.assume('the region', DEFAULT_REGION, '--region')
  }

  #at(path: string[]): Tree | undefined {
    let tree = this.#root
    for (const key of path) {
      const child = tree instanceof Map ? tree.get(key) : Array.isArray(tree) ? tree[Number(key)] : undefined
      tree = this.expand(child ?? null)
    }
    return tree ?? undefined
  }
}

/** Finds the end of the variable at `start`, and the commas between its alternatives. */
function splitVariable(text: string, start: number): { alternatives: string[]; end: number } {
  const alternatives: string[] = []
  let from = start + 2
  let depth = 0
  let quote: string | undefined
  for (let at = from; at < text.length; at++) {
    const character = text[at]
    if (quote !== undefined) quote = character === quote ? undefined : quote
    else if (character === "'" || character === '"') quote = character
    else if (character === '{') depth += 1
    else if (character === '}' && depth > 0) depth -= 1
    else if (depth === 0 && (character === ',' || character === '}')) {
      alternatives.push(text.slice(from, at).trim())
      if (character === '}') return { alternatives, end: at + 1 }
      from = at + 1
    }
  }
  throw new InvalidFile(`a variable in ${quoted(text)} has no closing brace`)
}

function asText(tree: Tree): string {
  if (typeof tree === 'string') return tree
  throw new InvalidFile('a variable inside a text stands for a list or a mapping')
}
