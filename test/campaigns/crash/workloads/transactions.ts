/** Tellers move money in transactions. Totals must hold, no item may stay locked, and a retry must apply only once. */
import { setTimeout as sleep } from 'node:timers/promises'
import { checkBank, openBank } from '../../transactions/bank.ts'
import { type Counts, Teller } from '../../transactions/teller.ts'
import type { Setting, Workload } from '../workload.ts'

const TELLERS = 6

export async function startTransactions({ api, newRandom }: Setting): Promise<Workload> {
  const choices = newRandom()
  const tellers = Array.from({ length: TELLERS }, () => new Teller(newRandom()))
  const sum = (of: keyof Counts): number => tellers.reduce((total, { counts }) => total + counts[of], 0)
  await openBank(api)
  return {
    async work(isOver) {
      await Promise.all(tellers.map(teller => teller.run(api, isOver)))
    },
    moment: () => sleep(choices.between(300, 2500)),
    async check() {
      await Promise.all(tellers.map(teller => teller.repeat(api)))
      await checkBank(
        api,
        tellers.map(({ touches }) => touches),
      )
    },
    finish: async () => ({ requests: sum('done'), audits: sum('audits'), replays: sum('replays') }),
  }
}
