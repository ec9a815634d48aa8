import test from 'ava'
import { LAST_RELEASE } from '../../../scripts/harness/builds.ts'
import { openAfterKill } from '../../compatibility/stopped/scenario.ts'

test('an encrypted cluster of the last release is killed during writes and jobs, and opens whole', openAfterKill, {
  commit: LAST_RELEASE.commit,
  isSecured: true,
})
