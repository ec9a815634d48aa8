/** The calls between the partitions of a transaction. They fail while the other leader is unreachable. */
import type { Token, TokenState } from '../../partition/transaction.ts'
import type { Participant, TransactionResult } from '../../store/rows.ts'

/** Identifies one prepare of a transaction. */
export type Held = { transaction: string; ticket: string }

export interface Peers {
  /**
   * Asks the deciding partition `home` for the outcome. An abort is final. A deleted partition counts as an abort,
   * because it is deleted only after its commits are resolved.
   */
  outcome(home: string, transaction: string, participant: Participant): Promise<TransactionResult | 'running'>
  /** Returns which prepares the partition still holds. A deleted partition holds none. */
  holds(partition: string, prepares: Held[]): Promise<boolean[]>
  /** Returns a client token's state on a deciding partition, which may be retired. A deleted one has none. */
  token(home: string, token: Token): Promise<TokenState | undefined>
}
