import { writeFile } from 'node:fs/promises'
import { pathToFileURL } from 'node:url'
import { ofCommit, VERSION_0_3 } from '../../scripts/harness/builds.ts'
import type { JetStreamLogStore } from '../../server/ports/log/jetstream/jetstream.ts'

/** Loads the JetStream adapter of version 0.3. It throws this version's errors, so that tests can recognize them. */
export async function releasedLogStore(): Promise<typeof JetStreamLogStore> {
  const { main, remove } = await ofCommit(VERSION_0_3)
  const port = new URL('../server/ports/log/', pathToFileURL(main))
  try {
    await writeFile(new URL('log.ts', port), `export * from '${import.meta.resolve('../../server/ports/log/log.ts')}'`)
    return (await import(new URL('jetstream/jetstream.ts', port).href)).JetStreamLogStore
  } finally {
    await remove()
  }
}
