/** Fills a new database before its port opens. A database that has ever served with tables is never touched. */

import { FatalError } from '../../base/fatal-error.ts'
import type { ApiHandler } from '../../gateway/http/message.ts'
import type { Common } from '../../gateway/service.ts'
import { SEED, TABLES } from '../../ports/metadata/keys.ts'
import type { AssembledApi } from './assemble.ts'

/** Writes the seed. The handler neither authenticates nor throttles. Errors: FatalError. */
export type Seed = (api: ApiHandler) => Promise<void>

/** Errors: FatalError. */
export async function seedOnce({ metadata, logger }: Common, api: AssembledApi, seed: Seed): Promise<void> {
  const mark = (value: string) => metadata.commit({ guards: [], puts: [{ key: SEED, value }] })
  const hasTables = async () => (await metadata.list(TABLES)).length > 0
  const state = (await metadata.get(SEED))?.value
  if (state === 'finished') return
  if (await hasTables()) {
    // Clients may have changed the incomplete tables during a start without a seed, so they are not replaced.
    if (state === 'started')
      throw new FatalError(
        'An earlier start ended while it loaded the seed. Delete the data folder to load it again, or start without ' +
          '--seed to keep the incomplete tables.',
      )
    return logger.warn({}, 'The seed is not loaded, because the data folder already has tables.')
  }
  await mark('started')
  try {
    await seed(api.internalApi())
  } catch (error) {
    // All tables come from this attempt, because no client could connect yet.
    await Promise.allSettled(api.tables.list().map(name => api.tables.delete(name, () => {})))
    if (!(await hasTables())) await metadata.commit({ guards: [], deletes: [SEED] })
    throw error
  }
  await mark('finished')
}
