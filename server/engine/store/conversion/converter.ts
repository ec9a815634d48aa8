/** Converts partition files to the newest layout on a thread, in steps that the caller paces. */
import { Thread } from '../../../base/thread.ts'
import type { ConversionJob, ConversionStep, conversionMethods } from './file-conversion.ts'

/** A step takes a fraction of a second, so a conversion can be abandoned quickly. */
const STEP_BYTES = 2 * 1024 * 1024

/** Converts one file at a time. It is a port, so that the simulation can replace the thread. */
export interface Converter {
  /** Begins or continues the job. Errors: damage of the old file; a digest mismatch; those of the disk. */
  step(job: ConversionJob): Promise<ConversionStep>
  /** Closes the files of the job, whether it is done or not. */
  end(): Promise<void>
  /** Frees the thread. A later step starts it again. */
  close(): Promise<void>
}

export class ThreadConverter implements Converter {
  readonly #thread = new Thread(loadingMethods)

  step(job: ConversionJob): Promise<ConversionStep> {
    return this.#thread.call('step', new URL('./file-conversion.ts', import.meta.url).href, job, STEP_BYTES)
  }

  end(): Promise<void> {
    return this.#thread.call('end')
  }

  close(): Promise<void> {
    return this.#thread.close()
  }
}

/** The thread loads the store's own modules, so that there is one definition of the layout. */
function loadingMethods() {
  let methods: ReturnType<typeof conversionMethods> | undefined
  return {
    async step(module: string, job: ConversionJob, maxBytes: number): Promise<ConversionStep> {
      methods ??= (await import(module)).conversionMethods()
      return methods!.step(job, maxBytes)
    },
    end: (): void => methods?.end(),
  }
}
