import { randomOf } from '../../../scripts/harness/random.ts'
import { serverTurnClock } from '../../helpers/turn-clock.ts'
import { plainLine } from '../../simulation/environment/link.ts'
import { SimMetadata, TrueMetadata } from '../../simulation/environment/metadata.ts'
import { clock } from '../../unit/replica/fakes.ts'
import { metadataContract } from './contract.ts'

metadataContract(
  async t => {
    const ground = new TrueMetadata(clock, () => clock.monotonic(), randomOf(1, 0))
    const connect = () =>
      new SimMetadata({ ground, line: plainLine(clock, randomOf(1, 1)), clock: serverTurnClock, leaseMs: 1500 })
    t.teardown(() => ground.revokeAll())
    return { metadata: connect() }
  },
  { isPersistent: false, clock },
)
