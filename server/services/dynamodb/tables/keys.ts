/** Checks key schemas against attribute definitions. */
import { invalidParameter, validation } from '../../../data/model/errors.ts'
import type { AttributeDefinition, KeySchemaElement } from '../../../data/model/table.ts'

const MAX_PER_KEY_TYPE = 4
const TOO_FEW_DEFINITIONS = 'Invalid KeySchema: Some index key attribute have no definition'

/** Requires distinct definitions, and at least as many as the table's key has attributes. */
export function checkDefinitions(definitions: AttributeDefinition[], tableKey: KeySchemaElement[]): void {
  if (definitions.length < tableKey.length) throw validation(TOO_FEW_DEFINITIONS)
  const twice = duplicate(definitions.map(definition => definition.AttributeName))
  if (twice !== undefined) throw validation(`Attribute Name is duplicated: ${twice}`)
}

/** The key of a table or local index has one HASH and at most one RANGE element, all of them defined. */
export function checkSimpleKey(key: KeySchemaElement[], definitions: AttributeDefinition[]): void {
  checkDefined(key, definitions)
  checkPair(key)
}

/** The key of a global index has up to four HASH and then up to four RANGE elements, all of them defined. */
export function checkMultipleKey(key: KeySchemaElement[], definitions: AttributeDefinition[]): void {
  checkDefined(key, definitions)
  const isPair = key.length === 1 || (key.length === 2 && !key.every(element => element.KeyType === 'HASH'))
  if (isPair) checkPair(key)
  else checkGroups(key)
}

function checkGroups(key: KeySchemaElement[]): void {
  if (duplicate(names(key)) !== undefined) {
    throw validation('The KeySchema contains multiple key attributes with the same name')
  }
  const firstRange = key.findIndex(element => element.KeyType === 'RANGE')
  const hashes = firstRange === -1 ? key.length : firstRange
  if (hashes === 0) throw validation('Invalid KeySchema: The first KeySchemaElement is not a HASH key type')
  if (key.slice(hashes).some(element => element.KeyType === 'HASH')) {
    throw invalidParameter('All HASH key attributes must precede RANGE key attributes in the KeySchema')
  }
  if (hashes > MAX_PER_KEY_TYPE) throw tooMany('HASH')
  if (key.length - hashes > MAX_PER_KEY_TYPE) throw tooMany('RANGE')
}

/** Requires that a key uses every definition. `indexed` is undefined for a table without indexes. */
export function checkAllUsed(
  definitions: AttributeDefinition[],
  tableKey: KeySchemaElement[],
  indexed: string[] | undefined,
): void {
  const used = new Set([...names(tableKey), ...(indexed ?? [])])
  if (definitions.every(definition => used.has(definition.AttributeName))) return
  throw indexed === undefined
    ? invalidParameter(
        'Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions',
      )
    : invalidParameter(
        `Some AttributeDefinitions are not used. AttributeDefinitions: ${listed(defined(definitions))}, keys used: ${listed([...used])}`,
      )
}

export function names(key: KeySchemaElement[]): string[] {
  return key.map(element => element.AttributeName)
}

/** Returns the first text that occurs twice. */
export function duplicate(texts: string[]): string | undefined {
  const seen = new Set<string>()
  return texts.find(text => seen.has(text) || !seen.add(text))
}

function checkDefined(key: KeySchemaElement[], definitions: AttributeDefinition[]): void {
  if (definitions.length === 0) throw validation(TOO_FEW_DEFINITIONS)
  const known = new Set(defined(definitions))
  if (names(key).every(name => known.has(name))) return
  throw invalidParameter(
    `Some index key attributes are not defined in AttributeDefinitions. Keys: ${listed(names(key))}, AttributeDefinitions: ${listed([...known])}`,
  )
}

function checkPair(key: KeySchemaElement[]): void {
  const [hash, range] = key
  if (range && range.AttributeName === hash!.AttributeName) {
    throw validation('Both the Hash Key and the Range Key element in the KeySchema have the same name')
  }
  if (hash!.KeyType !== 'HASH') {
    throw validation('Invalid KeySchema: The first KeySchemaElement is not a HASH key type')
  }
  if (range && range.KeyType !== 'RANGE') {
    throw validation('Invalid KeySchema: The second KeySchemaElement is not a RANGE key type')
  }
}

function tooMany(keyType: 'HASH' | 'RANGE') {
  return invalidParameter(`The KeySchema exceeds the maximum allowed number of ${keyType} key attributes`)
}

function defined(definitions: AttributeDefinition[]): string[] {
  return definitions.map(definition => definition.AttributeName)
}

function listed(texts: string[]): string {
  return `[${texts.join(', ')}]`
}
