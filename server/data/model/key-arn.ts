import { createHash } from 'node:crypto'

/** Returns the ARN of a key given by ARN, id or alias. An alias is hashed to a stable key id. */
export function keyArn(key: string, place: { region: string; account: string }): string {
  const arn = key.startsWith('arn:') ? key : `arn:aws:kms:${place.region}:${place.account}:${resource(key)}`
  const alias = arn.indexOf(':alias/')
  if (alias === -1) return arn
  const hex = createHash('sha256').update(arn).digest('hex')
  return `${arn.slice(0, alias)}:key/${[8, 12, 16, 20, 32].map((end, i) => hex.slice([0, 8, 12, 16, 20][i], end)).join('-')}`
}

function resource(key: string): string {
  return key.startsWith('alias/') ? key : `key/${key}`
}
