/** The requests with which the page of the example application ends. */
import type { ExecutionContext } from 'ava'
import { waitFor } from '../../scripts/harness/wait.ts'
import { examplesOf } from './manual.ts'

export const EXAMPLE_PAGE = 'docs/examples/orders/README.md'

/** Places an order, and waits for the output that the page shows. */
export async function placeOrder(t: ExecutionContext, run: (command: string) => Promise<string>): Promise<void> {
  const [place, list] = examplesOf(EXAMPLE_PAGE).at(-1)!.code.split('\n') as [string, string]
  t.is(await run(place), '{"id":"1","stage":"placed"}\n')
  const shown = `${list.split('# ')[1]}\n`
  await waitFor(
    'the order is confirmed',
    () => run(list),
    output => output === shown,
    { limitMs: 120_000, pauseMs: 200 },
  )
}
