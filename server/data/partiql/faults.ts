/** Errors that have a place in the text of a statement. */
import { DynamoError, VALIDATE } from '../model/errors.ts'
import type { Token } from './lexer.ts'

/** A ValidationException with the token that caused it, which most of DynamoDB's messages do not give. */
export class StatementFault extends DynamoError {
  readonly token: Token

  constructor(token: Token, message: string) {
    super(VALIDATE, 'ValidationException', message)
    this.token = token
  }
}

export function malformedAt(token: Token, detail: string): StatementFault {
  return new StatementFault(token, `Statement wasn't well formed, can't be processed: ${detail}`)
}
