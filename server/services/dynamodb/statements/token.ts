/** Encodes the NextToken of a SELECT. A token is bound to its statement and parameters. */
import { createHash } from 'node:crypto'
import { validation } from '../../../data/model/errors.ts'
import type { AttributeValue } from '../../../data/model/item.ts'

export type StatementInput = { Statement: string; Parameters?: AttributeValue[] }

/** The last row that was evaluated. */
export type Place = {
  /** The row's encoded key. */
  key: Buffer
  /** The length of the queried key within `key`. In an index, the table's key follows. */
  stem: number
}

/** The place after all rows. No row has an empty stem. */
export const PAST_THE_END: Place = { key: Buffer.of(0), stem: 0 }

const DIGEST_SIZE = 16
const STEM_SIZE = 2
/** Without this in the digest, a server of 0.8 would continue some statements in another order. */
const MARK = 'reordered'

export function encodeToken(input: StatementInput, { key, stem }: Place): string {
  const stemBytes = Buffer.alloc(STEM_SIZE)
  stemBytes.writeUInt16BE(stem)
  return Buffer.concat([digestOf(input), stemBytes, key]).toString('base64url')
}

/** Errors: ValidationException if the token is malformed or belongs to another statement. */
export function decodeToken(input: StatementInput, token: string): Place {
  const bytes = Buffer.from(token, 'base64url')
  if (bytes.length <= DIGEST_SIZE + STEM_SIZE || bytes.toString('base64url') !== token) throw invalidToken()
  const digest = bytes.subarray(0, DIGEST_SIZE)
  // Version 0.8 leaves the mark out of most of its tokens.
  if (!digest.equals(digestOf(input)) && !digest.equals(digestOf(input, [])))
    throw validation('NextToken does not match request')
  return { stem: bytes.readUInt16BE(DIGEST_SIZE), key: bytes.subarray(DIGEST_SIZE + STEM_SIZE) }
}

export function invalidToken(): Error {
  return validation('Invalid NextToken')
}

/** Parameters are normalised, so that equal values have equal texts. */
function digestOf({ Statement, Parameters = [] }: StatementInput, marks: string[] = [MARK]): Buffer {
  const text = JSON.stringify([Statement, Parameters, ...marks])
  return createHash('sha256').update(text).digest().subarray(0, DIGEST_SIZE)
}
