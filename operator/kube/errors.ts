/** Errors of requests to Kubernetes. */
import { ApiException } from '@kubernetes/client-node'

export class KubeError extends Error {
  override name = 'KubeError'
  /** The HTTP status, or 0 without a response. */
  readonly code: number
  /** `Conflict`, `Expired` ...; see metav1.StatusReason. */
  readonly reason: string
  /** The delay from the Retry-After header. */
  readonly retryAfterMs: number | undefined

  constructor(code: number, reason: string, message: string, retryAfterMs?: number) {
    super(message)
    this.code = code
    this.reason = reason
    this.retryAfterMs = retryAfterMs
  }
}

/** Converts an error of the library, whose messages would put all headers into conditions and events. */
export function kubeErrorOf(error: unknown): KubeError {
  if (error instanceof KubeError) return error
  if (error instanceof ApiException) {
    const seconds = Number(error.headers['retry-after'])
    const text = typeof error.body === 'string' ? error.body : JSON.stringify(error.body ?? {})
    const { reason = '', message = text.slice(0, 300) } = statusOf(text)
    return new KubeError(error.code, reason, message, seconds > 0 ? seconds * 1000 : undefined)
  }
  const { message, cause } = error as Error & { cause?: Error }
  // The library looks a kind up before it sends a request, and has no class for a kind without a definition.
  if (message.startsWith('Unrecognized API version and kind')) return new KubeError(404, 'NotFound', message)
  return new KubeError(0, 'NoAnswer', `Kubernetes does not answer: ${cause?.message ?? message}`)
}

/** A proxy in front of Kubernetes may answer with plain text instead of a Status. */
function statusOf(text: string): { reason?: string; message?: string } {
  try {
    return JSON.parse(text) ?? {}
  } catch {
    return {}
  }
}

export function isNotFound(error: unknown): boolean {
  return error instanceof KubeError && error.code === 404
}

export function ignoreNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error
}

/** Whether another client has changed or created the object. */
export function isConflict(error: unknown): boolean {
  return error instanceof KubeError && error.code === 409
}

/** Whether the resource version is too old to watch from. */
export function isGone(error: unknown): boolean {
  return error instanceof KubeError && (error.code === 410 || error.reason === 'Expired')
}

/** Whether the request is invalid or forbidden, so that an immediate retry is useless. */
export function isRefused(error: unknown): boolean {
  return error instanceof KubeError && [400, 403, 422].includes(error.code)
}
