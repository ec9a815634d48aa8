/** The input members and the paging that exports, imports and bulk operations share. */
import { string } from '../../../gateway/shape/shape.ts'

export const bucketName = string({ max: 255, pattern: '[a-z0-9A-Z]+[\\.\\-\\w]*[a-z0-9A-Z]+' })

export const clientToken = string({ pattern: '[^\\$]+' })

/** The API model requires tokens of at least 112 hexadecimal digits, in groups of 16. */
export const HEX_TOKEN_LENGTH = 112

export function hexToken(id: string): string {
  return Buffer.from(id, 'latin1').toString('hex').padEnd(HEX_TOKEN_LENGTH, '0')
}

export function idOfHexToken(token: string): string {
  return Buffer.from(token, 'hex').toString('latin1').replace(/\0+$/, '')
}

/** Returns a page of a list that is sorted newest first. A token is the id of the previous page's last entry. */
export function pageAfter<T extends { id: string }>(
  all: T[],
  token: string | undefined,
  size: number,
): { page: T[]; next: string | undefined } {
  const rest = token === undefined ? all : all.filter(({ id }) => id < token)
  const page = rest.slice(0, size)
  return { page, next: rest.length > size ? page.at(-1)!.id : undefined }
}
