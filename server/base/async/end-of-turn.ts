import type { Clock } from '../clock.ts'

const queues = new WeakMap<Clock, (() => void)[]>()

/**
 * Works like `Clock.soon`, but no microtask runs between the tasks of one turn. A client that writes to its socket in a
 * microtask, as that of NATS does, then sends all their messages together.
 */
export function atEndOfTurn(given: Clock, task: () => void): void {
  const clock = given.local ?? given
  if (queues.get(clock)?.push(task)) return
  const tasks = [task]
  queues.set(clock, tasks)
  clock.soon(() => {
    queues.delete(clock)
    for (const each of tasks) each()
  })
}
