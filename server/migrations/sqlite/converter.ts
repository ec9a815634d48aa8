/** Converts the SQLite files of versions 0.1 to 0.3 on a thread, in steps that report their progress. */
import { FatalError } from '../../base/fatal-error.ts'
import { Thread } from '../../base/threads/thread.ts'
import { isDamage, unreadableStore } from '../../engine/store/failure.ts'
import { decodeFormat } from '../../engine/store/format.ts'
import type { AppliedState } from '../../engine/store/rows.ts'
import type { ConversionJob, ConversionStep, conversionMethods } from './file-conversion.ts'
import { SQLITE_FORMATS } from './formats.ts'
import type { FileHead } from './sqlite-file.ts'

/** A step takes a fraction of a second. */
const STEP_BYTES = 4 * 1024 * 1024

const MODULES = {
  conversion: new URL('./file-conversion.ts', import.meta.url).href,
  engine: new URL('../../engine/store/engines/rocksdb/rocksdb.ts', import.meta.url).href,
}

/** Converts one file at a time. */
export class Converter {
  readonly #thread = new Thread(loadingMethods)

  /** Returns what the file has applied. Errors: FatalError if it is damaged, too new or another partition's. */
  async inspect(path: string, partition: string): Promise<AppliedState> {
    const head = await this.#thread.call('inspect', MODULES, path).catch(error => {
      throw isDamage(error) ? unreadableStore(path, error) : error
    })
    decodeFormat(head.version, `The partition file ${path} is`, SQLITE_FORMATS.last)
    if (head.version > 0 && head.version < SQLITE_FORMATS.first)
      throw new FatalError(`The partition file ${path} has format ${head.version}, which no release of Tavola wrote.`)
    if ((head.partition ?? partition) !== partition)
      throw new FatalError(`${path} belongs to partition ${head.partition}, not to ${partition}.`)
    return head.state
  }

  /** Begins or continues the job. Errors: FatalError if the old file is damaged; a digest mismatch; those of the disk. */
  step(job: ConversionJob): Promise<ConversionStep> {
    return this.#thread.call('step', MODULES, job, STEP_BYTES).catch(error => {
      throw isDamage(error) ? unreadableStore(job.from, error) : error
    })
  }

  /** Closes the files of the job, whether it is done or not. */
  end(): Promise<void> {
    return this.#thread.call('end')
  }

  /** Frees the thread. A later call starts it again. */
  close(): Promise<void> {
    return this.#thread.close()
  }
}

/** The thread loads the store's own modules, so that there is one definition of the layout. */
function loadingMethods() {
  let methods: ReturnType<typeof conversionMethods> | undefined
  const load = async ({ conversion, engine }: typeof MODULES) =>
    (methods ??= (await import(conversion)).conversionMethods(new (await import(engine)).RocksEngine()))!
  return {
    inspect: async (modules: typeof MODULES, path: string): Promise<FileHead> => (await load(modules)).inspect(path),
    step: async (modules: typeof MODULES, job: ConversionJob, maxBytes: number): Promise<ConversionStep> =>
      (await load(modules)).step(job, maxBytes),
    end: async (): Promise<void> => methods?.end(),
  }
}
