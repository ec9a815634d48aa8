/** Up to 0.7, the key that refuses a duplicate trigger ended with the whole URL, including its password or token. */

import { TRIGGER_NAMES } from '../ports/metadata/keys.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'

/** No version needs these keys to find a duplicate. Errors: MetadataUnavailable. */
export async function removeUrlNames(metadata: Metadata): Promise<void> {
  for (const { key } of await metadata.list(TRIGGER_NAMES))
    if (/https?:\/\//.test(key)) await metadata.commit({ guards: [], deletes: [key] })
}
