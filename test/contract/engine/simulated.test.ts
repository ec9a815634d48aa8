import { join } from 'node:path'
import { randomOf } from '../../../scripts/harness/random.ts'
import { type Clock, systemClock } from '../../../server/base/clock.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { NodeDisk } from '../../simulation/environment/disk.ts'
import { simulatedEngine } from '../../simulation/environment/engine.ts'
import { engineContract } from './contract.ts'

/** Accesses to the disk take no real time. */
const clock: Clock = {
  ...systemClock,
  after(_, task) {
    const immediate = setImmediate(task)
    return () => clearImmediate(immediate)
  },
}

engineContract('simulated', async t => {
  const disk = new NodeDisk(await tempFolder(t), randomOf(1, 0), true)
  const defects: string[] = []
  t.teardown(() => {
    if (defects.length > 0) throw new Error(defects.join('\n'))
  })
  const open = () => simulatedEngine(disk, clock, defects).open(join(disk.folder, 'p'), 'p')
  const reopen = () => {
    disk.crash('power cut, a bit turned')
    return open()
  }
  return { ...(await open()), reopen }
})
