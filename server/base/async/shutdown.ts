/** The steps that close what a process has opened. They run in reverse order. */
export class Shutdown {
  readonly #steps: (() => unknown)[] = []
  #running: Promise<void> | undefined

  add(step: () => unknown): void {
    this.#steps.push(step)
  }

  /** Starts a component and adds the step that stops it, which also runs if the start fails. */
  async start<T extends { start(): unknown; stop(): unknown }>(component: T): Promise<T> {
    this.add(() => component.stop())
    await component.start()
    return component
  }

  /** Runs every step, even after one has failed. Errors: the first failure. */
  run(): Promise<void> {
    this.#running ??= this.#run()
    return this.#running
  }

  async #run(): Promise<void> {
    let failure: { error: unknown } | undefined
    for (const step of this.#steps.reverse()) {
      try {
        await step()
      } catch (error) {
        failure ??= { error }
      }
    }
    if (failure) throw failure.error
  }
}

/**
 * Runs the start of a node, and closes what was opened if that fails. It keeps the process alive meanwhile, because
 * nothing listens yet and the clock's timers do not.
 */
export async function shutdownOnError<T>(shutdown: Shutdown, work: () => Promise<T>): Promise<T> {
  const keepAlive = setInterval(() => {}, 60_000)
  try {
    return await work()
  } catch (error) {
    // Nothing has been served yet, and a failure to close must not hide why the start failed.
    await shutdown.run().catch(() => {})
    throw error
  } finally {
    clearInterval(keepAlive)
  }
}
