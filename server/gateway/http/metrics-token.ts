import { hash, timingSafeEqual } from 'node:crypto'
import { readToken } from '../../base/files/text-file.ts'

/**
 * Tells whether the Authorization header has the bearer token in `file`. Prometheus cannot sign its scrapes. The file
 * is read each time, so a new token needs no restart. Errors: those of `readToken`.
 */
export async function hasMetricsToken(authorization: string | undefined, file: string | undefined): Promise<boolean> {
  if (file === undefined || !authorization?.startsWith('Bearer ')) return false
  const token = await readToken(file)
  const digest = (text: string) => hash('sha256', text, 'buffer')
  return timingSafeEqual(digest(authorization), digest(`Bearer ${token}`))
}
