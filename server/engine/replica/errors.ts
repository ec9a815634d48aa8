/** The errors that tell a caller whether it may repeat a call to a leader. */

/** A call failed because its partition lost its leader. Only the subclasses say whether the call had an effect. */
export abstract class LeaderError extends Error {
  /** The node that leads instead, if it is known. */
  readonly leader: string | undefined

  constructor(message: string, leader?: string) {
    super(message)
    this.leader = leader
  }
}

/** This replica is not the leader and has not started the operation. The caller may retry, here or elsewhere. */
export class NotLeading extends LeaderError {
  override name = 'NotLeading'
}

/** The outcome of the operation is unknown. The caller must not retry a write, because it could be applied twice. */
export class Interrupted extends LeaderError {
  override name = 'Interrupted'
}

/**
 * The entry is durable in the log, but this replica could not apply it and has stopped serving. Every later leader
 * applies it before serving, so a write in it has succeeded.
 */
export class LoggedNotApplied extends Interrupted {}
