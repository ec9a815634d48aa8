/** A cluster of each release is killed, and this version opens everything that it has stored. */
import test from 'ava'
import { LAST_RELEASE, RELEASES, VERSION_0_1, VERSION_0_3, VERSION_0_7 } from '../../scripts/harness/builds.ts'
import { openAfterBypass } from '../compatibility/stopped/bypass.ts'
import { openAfterKill } from '../compatibility/stopped/scenario.ts'

/**
 * These releases also run without encryption: the first, which has none, the last with SQLite files, the last with items
 * in pieces, and the last of all. `../compatibility/released-data.test.ts` opens plain data folders of most others.
 */
const PLAIN = [VERSION_0_1, VERSION_0_3, VERSION_0_7, LAST_RELEASE.commit]

for (const [version, commit] of Object.entries(RELEASES)) {
  if (PLAIN.includes(commit)) test.serial(`${version} without encryption`, openAfterKill, { commit, isSecured: false })
  // CI has the encrypted cluster of the last release.
  if (commit !== VERSION_0_1 && commit !== LAST_RELEASE.commit)
    test.serial(`${version} with encryption and accounts`, openAfterKill, { commit, isSecured: true })
}

test.serial('0.3 with acknowledged writes in a bypass', openAfterBypass)
