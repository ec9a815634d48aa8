/** Parses YAML and JSON in which scalars have no types and tags call functions, as in CloudFormation's templates. */
import type { ParsedNode, YAMLMap } from 'yaml'
import { InvalidFile } from './text-file.ts'
import { loadYaml, MAX_DEPTH, parseDocument, syntaxError } from './yaml.ts'

/** Numbers and booleans are the text that was written. Aliases share subtrees, but there are no cycles. */
export type Tree = string | null | Tree[] | Map<string, Tree>

/** `path` has the names that lead to the field, including its own. The last value is kept. */
export type RepeatedField = { line: number; path: string[] }

/** This many tokens fit a heap of 256 MB. A dense, indented template of 1 MB has about 435,000. */
const MAX_TOKENS = 450_000
const MAX_REPEATED_FIELDS = 100
const MAX_MERGED_FIELDS = 100_000

/**
 * `text` comes from `readText`. `applyTag` gets each value that has a tag such as `!Ref`, with the tag's name. The time
 * is proportional to the size of the text, which the library's own handling of aliases and duplicate keys does not
 * ensure. The caller decides whether a repeated field matters. Errors: InvalidFile.
 */
export function parseTaggedYaml(
  text: string,
  applyTag: (name: string, value: Tree) => Tree,
): { root: Tree; repeated: RepeatedField[] } {
  const { isAlias, isMap, isScalar, isSeq } = loadYaml()
  const { document, lineCounter } = parseDocument(text, { uniqueKeys: false }, MAX_TOKENS)
  const [problem] = document.errors
  if (problem) throw syntaxError(problem.code, text, lineCounter.linePos(problem.pos[0]).line)
  const lineOf = (node: ParsedNode) => lineCounter.linePos(node.range[0]).line
  const anchors = new Map<string, Tree>()
  const repeated: RepeatedField[] = []
  const path: string[] = []
  let mergedFields = 0

  function convert(node: ParsedNode | null, depth: number): Tree {
    if (node === null) return null
    if (depth > MAX_DEPTH) throw syntaxError('RESOURCE_EXHAUSTION', text, lineOf(node))
    if (isAlias(node)) {
      if (anchors.has(node.source)) return anchors.get(node.source)!
      throw new InvalidFile(
        `line ${lineOf(node)} has an alias that is undefined or contains itself. Put values that begin with * in quotes`,
      )
    }
    const repeatedBefore = repeated.length
    const plain = isMap(node)
      ? mapping(node, depth + 1)
      : isSeq(node)
        ? node.items.map(item => convert(item, depth + 1))
        : node.value === null
          ? null
          : node.source
    const value = node.tag?.startsWith('!') && node.tag !== '!' ? applyTag(node.tag.slice(1), plain) : plain
    // An alias could carry a repeated field to a place that its path does not show.
    const inner = repeated[repeatedBefore]
    if (node.anchor && inner) throw syntaxError('DUPLICATE_KEY', text, inner.line)
    if (node.anchor) anchors.set(node.anchor, value)
    return value
  }

  function mapping(node: YAMLMap.Parsed, depth: number): Map<string, Tree> {
    const fields = new Map<string, Tree>()
    const merged: Tree[] = []
    for (const { key, value } of node.items) {
      const name = convert(key, depth)
      if (typeof name !== 'string')
        throw new InvalidFile(
          `line ${lineOf(key ?? node)} has a key that is not text. Put values with { or : in quotes`,
        )
      if (fields.has(name)) repeated.push({ line: lineOf(key), path: [...path, name] })
      if (repeated.length > MAX_REPEATED_FIELDS) throw syntaxError('DUPLICATE_KEY', text, lineOf(key))
      if (name === '<<' && isScalar(key) && key.type === 'PLAIN') merged.push(convert(value, depth))
      else {
        path.push(name)
        fields.set(name, convert(value, depth))
        path.pop()
      }
    }
    for (const source of merged.flatMap(value => (Array.isArray(value) ? limited(value, value.length) : [value]))) {
      if (!(source instanceof Map)) throw new InvalidFile(`line ${lineOf(node)} merges a value that is not a mapping`)
      for (const [name, value] of limited(source, source.size)) if (!fields.has(name)) fields.set(name, value)
    }
    return fields
  }

  function limited<T>(source: T, size: number): T {
    mergedFields += size
    if (mergedFields > MAX_MERGED_FIELDS) throw new InvalidFile(`it merges more than ${MAX_MERGED_FIELDS} fields`)
    return source
  }

  return { root: convert(document.contents, 0), repeated }
}
