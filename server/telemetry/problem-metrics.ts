/** Exports the problems of the cluster status, so that each can have an alert. */
import type { Problem } from '../cluster/state/problems/problem.ts'
import type { Definition } from './definition.ts'

export type ProblemSource = { isController(): boolean; problems(): Promise<Problem[]> }

export function problemMetrics(source: ProblemSource): Definition[] {
  return [
    {
      name: 'tavola_controller',
      help: '1 on the server that is the controller. Other servers have no value.',
      kind: 'gauge',
      read: () => (source.isController() ? [{ value: 1 }] : []),
    },
    {
      name: 'tavola_problems',
      help: 'Problems that `tavola status` lists. Only the controller reports them, and only while they last.',
      kind: 'gauge',
      labels: ['reason', 'level'],
      async read() {
        const problems = source.isController() ? await source.problems() : []
        return [...Map.groupBy(problems, ({ reason, level }) => `${reason} ${level}`).values()].map(alike => ({
          labels: { reason: alike[0]!.reason, level: alike[0]!.level },
          value: alike.length,
        }))
      },
    },
  ]
}
