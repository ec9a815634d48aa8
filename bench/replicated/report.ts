/** Prints the results as Markdown. */
import { table } from '../report.ts'
import { median } from '../statistics.ts'
import type { ByRole, Turn } from './turn.ts'

/** `own` and `peer` have one turn for each round. */
export type Row = { setup: string; load: string; own: Turn[]; peer: Turn[] }

const HEAD = ['partitions', 'load', 'requests/s', 'p50 / p99, ms', 'CPU per request, µs', 'errors']
const PEER_HEAD = ['p50 / p99, ms', 'CPU, µs', 'ratio']

export function rowsText(rows: Row[], peerName: string): string {
  const lines = rows.map(({ setup, load, own, peer }) => {
    const errors = own.reduce((sum, turn) => sum + turn.errors, 0)
    const ratio = median(own.map(({ perSecond }, round) => perSecond / peer[round]!.perSecond))
    return [setup, load, ...columnsOf(own), String(errors), ...columnsOf(peer), ratio.toFixed(2)]
  })
  return table([...HEAD, `${peerName}, requests/s`, ...PEER_HEAD], lines)
}

export function idleText(setup: string, shares: ByRole): string {
  const total = Object.values(shares).reduce((sum, share) => sum + share, 0)
  return `Idle with ${setup}: ${total.toFixed(0)} % of a core (${byRoleText(shares)}).`
}

function columnsOf(turns: Turn[]): string[] {
  const middle = (figure: (turn: Turn) => number) => median(turns.map(figure))
  const cpu = Object.fromEntries(Object.keys(turns[0]!.cpu).map(role => [role, middle(turn => turn.cpu[role]!)]))
  const latency = `${middle(({ p50 }) => p50).toFixed(1)} / ${middle(({ p99 }) => p99).toFixed(1)}`
  return [middle(({ perSecond }) => perSecond).toFixed(0), latency, byRoleText(cpu)]
}

function byRoleText(figures: ByRole): string {
  const parts = Object.entries(figures).map(([role, figure]) => [role, figure.toFixed(0)])
  return parts.length === 1 ? parts[0]![1]! : parts.map(part => part.join(' ')).join(', ')
}
