/** Turns request bodies and query strings into JSON objects. */

import { isUtf8 } from 'node:buffer'
import { refusals } from '../../data/model/error-texts.ts'
import { type DynamoError, service } from '../../data/model/errors.ts'
import { parseJson } from '../../data/model/json.ts'
import { tooDeep } from '../shape/attribute-value.ts'
import type { JsonObject } from '../shape/scalar.ts'
import { MAX_WIDTH, nestsDeeper, SlicedParser, TooWide } from './json-slices.ts'

/** Bodies up to this size parse quickly, however they nest. The depth of larger ones is checked first. */
const HARMLESS_BYTES = 64 * 1024

/** No operation takes input half as deep. Parsing millions of levels would take seconds, and nothing else would run. */
const MAX_DEPTH = 1000

/** A slice of tiny values is parsed in a few milliseconds. */
const SLICE_BYTES = 256 * 1024

const BLANK = 0x20
const OPEN_BRACE = 0x7b

/**
 * Returns the object in the body.
 * Errors: a bare SerializationException if it holds none; ValidationException if it nests too deeply.
 */
export function parseObject(body: Buffer): JsonObject {
  requireObjectText(body)
  if (body.length > HARMLESS_BYTES && nestsDeeper(body, MAX_DEPTH)) throw tooDeep()
  return parse(body.toString())
}

/** Works like `parseObject`, but waits for `nextStep` between the slices of a large body, and limits its width. */
export async function parseObjectInSteps(
  body: Buffer,
  steps: { nextStep(): Promise<void> },
  sliceBytes = SLICE_BYTES,
): Promise<JsonObject> {
  if (body.length <= 2 * sliceBytes) return parseObject(body)
  requireObjectText(body)
  const parser = new SlicedParser(body, sliceBytes, MAX_DEPTH)
  try {
    for (; ; await steps.nextStep()) {
      const value = parser.step()
      if (value) return value as JsonObject
    }
  } catch (error) {
    if (error instanceof TooWide) throw tooWide(error)
    throw nestsDeeper(body, MAX_DEPTH) ? tooDeep() : service('SerializationException')
  }
}

/** Returns DynamoDB's error for the oversized parameter, if it has one. */
function tooWide({ path }: TooWide): DynamoError {
  // The members of RequestItems are table names.
  for (const name of path.slice(path[0] === 'RequestItems' ? 2 : 0)) {
    if (name === 'Item') return refusals.itemTooLarge()
    if (name === 'AttributeUpdates') return refusals.updateTooLarge()
    if (/^ExpressionAttribute(Names|Values)$/.test(name)) return refusals.placeholdersTooLarge(name)
  }
  return refusals.tooWide(MAX_WIDTH)
}

export function queryParameters(url: string): JsonObject {
  const start = url.indexOf('?')
  return Object.fromEntries(new URLSearchParams(start < 0 ? '' : url.slice(start + 1)))
}

function parse(text: string): JsonObject {
  try {
    return parseJson(text)
  } catch {
    throw service('SerializationException')
  }
}

function requireObjectText(body: Buffer): void {
  let start = 0
  while (body[start]! <= BLANK) start++
  if (body[start] !== OPEN_BRACE || !isUtf8(body)) throw service('SerializationException')
}
