/** Bugs that the campaign must catch, put into a copy of the sources. */
import { cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { makeTempFolder } from '../../helpers/temp.ts'

type Change = { file: string; from: string; to: string }

export type Bug = {
  changes: Change[]
  /** The faults that usually expose the bug. */
  faults: string[]
  /** The failed check that this bug causes. Any other one does not count as catching it. */
  caughtBy: RegExp
}

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))

/** An acknowledged write is missing from a register's history, from the table, or from the bank's totals. */
const LOST_WRITE = /a write was lost|after its fault, and now|instead of \d|touches;/

export const BUGS: Record<string, Bug> = {
  /** A deposed leader's entries go into the log. */
  'no-fence': {
    changes: [
      {
        file: 'server/ports/log/jetstream/connection.ts',
        from: 'if (expects) header.set(',
        to: 'if (expects?.last === 0) header.set(',
      },
    ],
    faults: ['freeze-busy'],
    // The replicas find the entry by its hash, and halt the partition before a client reads wrong data.
    caughtBy: /logged errors: .*\bBrokenChain\b/,
  },
  /** Writes are applied and acknowledged before the log has them. */
  'early-answer': {
    changes: [
      {
        file: 'server/engine/replica/writes/pipeline.ts',
        from: 'entry, durable: false, trace',
        to: 'entry, durable: true, trace',
      },
      {
        file: 'server/engine/replica/writes/pipeline.ts',
        from: 'this.#inFlight.push(proposal)',
        to: 'this.#inFlight.push(proposal)\n      this.#schedule()',
      },
    ],
    faults: ['kill-stuck', 'power-cut'],
    caughtBy: LOST_WRITE,
  },
  /** Reads are served after the lease has expired on the local clock. */
  'no-lease': {
    changes: [
      {
        file: 'server/ports/metadata/etcd/lease.ts',
        from: 'aborted ? 0 : this.#times.validUntil',
        to: 'aborted ? 0 : Number.POSITIVE_INFINITY',
      },
      {
        file: 'server/ports/metadata/etcd/lease.ts',
        from: 'this.#times.validUntil) return this.#lost.abort()',
        to: 'this.#times.validUntil) return',
      },
    ],
    faults: ['zone-cut', 'standstill'],
    caughtBy: /a read was stale/,
  },
}

/** Copies the sources and injects the bug. It rejects if the bug no longer applies to them. */
export async function plant({ changes }: Pick<Bug, 'changes'>): Promise<{ main: string; remove(): Promise<void> }> {
  const folder = await makeTempFolder()
  const copy = join(folder.path, 'tavola')
  await mkdir(copy)
  for (const part of ['server', 'bin', 'package.json'])
    await cp(join(ROOT, part), join(copy, part), { recursive: true })
  await symlink(join(ROOT, 'node_modules'), join(copy, 'node_modules'))
  for (const { file, from, to } of changes) {
    const text = await readFile(join(copy, file), 'utf8')
    if (text.split(from).length !== 2) throw new Error(`${file} must contain this text exactly once: ${from}`)
    await writeFile(
      join(copy, file),
      text.replace(from, () => to),
    )
  }
  return { main: join(copy, 'bin', 'tavola.js'), remove: folder.remove }
}
