/** Keeps a starting process alive, but not ready, while it waits for something. After a power cut, all start at once. */
import { keepAliveClock, sleep } from '../base/clock.ts'
import { UnreachableError } from '../base/fatal-error.ts'
import type { Logger } from '../base/logger.ts'
import { FLOOR, outdatedProcesses, outdatedText } from '../cluster/state/protocol.ts'
import { internalServerError } from '../data/model/errors.ts'
import { type ListenOptions, listen } from '../gateway/http/listener.ts'
import type { App } from '../gateway/http/message.ts'
import { createStatusApp } from '../gateway/http/status.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'
import type { Definition } from '../telemetry/definition.ts'
import { scraper } from '../telemetry/scrape.ts'
import { explainUnreachable } from './common.ts'

export type WaitOptions = ListenOptions & { metricsTokenFile?: string; logger: Logger }

const RETRY_MS = 1000
const REMINDER_MS = 60_000

/** The cluster still runs a version below the floor (INV-V3). */
class BelowFloor extends Error {}

/** Repeats `open` while its service is unreachable. Errors: the other errors of `open`; FatalError. */
export async function whenReachable<T>(options: WaitOptions, open: () => Promise<T>): Promise<T> {
  let server: Awaited<ReturnType<typeof listen>> | undefined
  let warnedAt = Number.NEGATIVE_INFINITY
  try {
    for (; ; await sleep(keepAliveClock, RETRY_MS)) {
      try {
        return await open()
      } catch (error) {
        const reason = reasonToWait(error)
        if (reason === undefined) throw error
        server ??= await listen(waitingApp(reason, [], options), options)
        if (keepAliveClock.monotonic() - warnedAt < REMINDER_MS) continue
        warnedAt = keepAliveClock.monotonic()
        options.logger.warn({}, `${(error as Error).message} This process waits, and is not ready meanwhile.`)
      }
    }
  } finally {
    await server?.close(0)
  }
}

/** Anybody can read this reason, so only the log has addresses and names. */
function reasonToWait(error: unknown): string | undefined {
  if (error instanceof BelowFloor) return `This process waits until no version before ${FLOOR.version} runs beside it.`
  if (!(error instanceof UnreachableError)) return undefined
  return `This process is starting, and waits for ${error.service}, which cannot be reached.`
}

/** Resolves when no process below the floor is live. Nothing may be changed before that. Errors: FatalError. */
export function awaitFloor(metadata: Metadata, options: WaitOptions): Promise<void> {
  return whenReachable(options, async () => {
    const outdated = await outdatedProcesses(metadata).catch(explainUnreachable)
    if (outdated.length === 0) return
    throw new BelowFloor(
      `This version cannot join the cluster, because ${outdatedText(outdated)}. Stop all old processes before you ` +
        `start the new ones, or upgrade to ${FLOOR.version} first; see docs/operate/upgrading.md.`,
    )
  })
}

/** Keeps the process alive, but not ready, during long work. */
export async function whileNotReady(reason: string, options: WaitOptions, work: () => Promise<void>): Promise<void> {
  const server = await listen(waitingApp(reason, [], options), options)
  await work().finally(() => server.close(0))
}

/** Passes the liveness probe, and answers the readiness probe and all API requests with the reason. */
export function waitingApp(reason: string, metrics: Definition[], { metricsTokenFile }: WaitOptions): App {
  const status = createStatusApp({ ready: () => false, reason, metrics: scraper(metrics), metricsTokenFile })
  const refusal = internalServerError(reason)
  return {
    async middleware(ctx, next) {
      await status.middleware(ctx, next)
      if (ctx.body !== undefined) return
      ctx.status = refusal.status
      ctx.type = 'application/x-amz-json-1.0'
      ctx.body = refusal.toBody()
    },
  }
}
