/** A cluster is recovered after the loss of its metadata or its logs. */
import test from 'ava'
import { drawScript } from '../draw.ts'
import { runSoon } from '../run.ts'
import type { Step } from '../script.ts'

test.serial('all checks pass after the loss of the metadata, of the logs, and of both', async t => {
  const scripts = Array.from({ length: 20 }, (_, i) => drawScript(11 * (i + 1), { size: 'short' }))
  for (const loses of ['metadata', 'logs', 'metadata,logs']) {
    const script = scripts.find(({ setup }) => setup.disaster!.loses.join() === loses && setup.nodes > 1)!
    const { failures, lines } = await runSoon(script, { keeps: true })
    t.deepEqual(failures, [], `seed ${script.seed}`)
    t.regex(lines.join('\n'), loses === 'metadata' ? /recover: etcd does not/ : /recover: The logs of/)
  }
})

test.serial('transactions end up whole or absent if the nodes crash when the logs are lost', async t => {
  const hasUndone = async (seed: number, killedMs: number) => {
    const { setup } = drawScript(seed, { size: 'short' })
    const steps = Array.from({ length: 90 }, (_, i): Step => {
      const timing = { client: i % 3, server: 0, pause: 5 }
      if (i % 3 === 0)
        return { ...timing, op: 'transfer', from: `A${i % 4}`, to: `A${(i + 1) % 4}`, amount: 1 + (i % 7) }
      if (i % 3 === 1) return { ...timing, op: 'put', key: `k${i % 5}`, value: `v${i}`, owner: `owner${i % 4}` }
      return { ...timing, op: 'append', keys: i % 2 ? ['L0', 'L1', 'L2', 'L3'] : [`L${i % 4}`], id: `i${i}` }
    })
    const disaster = { loses: ['logs' as const], at: 600, noticedMs: 3000, killedMs, crashes: true }
    const pace = { usual: 2, slow: 0, slowMs: 0 }
    const layout = { nodes: 3, replicas: 3, partitions: 3, globalIndex: true, stream: true, checkpointMs: 0, pace }
    const script = { seed, setup: { ...setup, ...layout, disaster }, steps, faults: [] }
    const { failures, lines } = await runSoon(script, { keeps: true })
    t.deepEqual(failures, [], `seed ${seed}`)
    const said = lines.filter(line => line.includes('recover: ')).join('\n')
    t.notRegex(said, /stays incomplete|cannot be checked/)
    return said.includes('Transactions that have lost a part are undone')
  }
  // Whether the loss tears a transaction depends on the timing, so seeds are run until one does.
  for (const killedMs of [3000, 40]) {
    let seed = 1
    while (seed <= 8 && !(await hasUndone(seed, killedMs))) seed += 1
    t.true(seed <= 8)
  }
})
