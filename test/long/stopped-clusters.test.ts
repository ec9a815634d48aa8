/** A cluster of each release is killed, and this version opens everything that it has stored. */
import test from 'ava'
import { RELEASES, VERSION_0_1 } from '../../scripts/harness/builds.ts'
import { openAfterBypass } from '../compatibility/stopped/bypass.ts'
import { openAfterKill } from '../compatibility/stopped/scenario.ts'

for (const [version, commit] of Object.entries(RELEASES)) {
  test.serial(`${version} without encryption`, openAfterKill, { commit, isSecured: false })
  if (commit !== VERSION_0_1)
    test.serial(`${version} with encryption and accounts`, openAfterKill, { commit, isSecured: true })
}

test.serial('0.3 with acknowledged writes in a bypass', openAfterBypass)
