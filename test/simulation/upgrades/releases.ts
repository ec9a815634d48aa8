/**
 * The two releases of a simulated upgrade. Both run today's code. The new one has the next revision, whose imagined rule
 * is that new tables hide their partition keys. An old process does not see that member of a table's record, so it
 * would store items where nobody else finds them, and would drop the member when it rewrites the record.
 */
import { FLOOR, PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { TABLES } from '../../../server/ports/metadata/keys.ts'
import type {
  Commit,
  Fence,
  Lease,
  Metadata,
  MetadataChange,
  MetadataEntry,
} from '../../../server/ports/metadata/metadata.ts'
import type { Process } from '../environment/process.ts'

export const NEXT = PROTOCOL + 1

export class Releases {
  /** The real rules of this version come into force during the run too. */
  readonly inForceAtStart = FLOOR.revision
  /** These start with the new release. */
  readonly upgraded = new Set<string>()

  revisionOf(name: string): number {
    return this.upgraded.has(name) ? NEXT : PROTOCOL
  }

  isOld({ revision }: Process): boolean {
    return revision < NEXT
  }

  viewOf(process: Process, metadata: Metadata): Metadata {
    return this.isOld(process) ? new OldView(metadata) : metadata
  }
}

/** The metadata as an old process understands it. */
export class OldView implements Metadata {
  readonly #metadata: Metadata

  constructor(metadata: Metadata) {
    this.#metadata = metadata
  }

  fenced(fence: Fence): Metadata {
    return new OldView(this.#metadata.fenced!(fence))
  }

  async get(key: string): Promise<MetadataEntry | undefined> {
    const entry = await this.#metadata.get(key)
    return entry && misread(entry)
  }

  async list(prefix: string): Promise<MetadataEntry[]> {
    return (await this.#metadata.list(prefix)).map(misread)
  }

  commit(commit: Commit): Promise<boolean> {
    return this.#metadata.commit(commit)
  }

  watch(prefix: string, listener: (changes: MetadataChange[], revision?: number) => void): Promise<() => void> {
    return this.#metadata.watch(prefix, (changes, revision) =>
      listener(
        changes.map(({ key, entry }) => ({ key, entry: entry && misread(entry) })),
        revision,
      ),
    )
  }

  lease(): Promise<Lease> {
    return this.#metadata.lease()
  }

  close(): Promise<void> {
    return this.#metadata.close()
  }
}

function misread(entry: MetadataEntry): MetadataEntry {
  if (!entry.key.startsWith(TABLES)) return entry
  return { ...entry, value: JSON.stringify({ ...JSON.parse(entry.value), keySecretId: undefined }) }
}
