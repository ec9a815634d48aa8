/** A fatal error is printed as one sentence without a stack trace, and the process exits with code 1. */
export class FatalError extends Error {
  override name = 'FatalError'
}

/** The data was written by a newer version of Tavola. It is not damaged; this process must be upgraded. */
export class NewerFormatError extends FatalError {}

/** etcd or NATS does not answer. A command ends with this error, whereas a server waits. */
export class UnreachableError extends FatalError {
  readonly service: string

  constructor(service: string, message: string) {
    super(message)
    this.service = service
  }
}
