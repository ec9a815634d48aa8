/** tsconfig.json uses this for `@exodus/bytes`, whose own types would add Node's globals to the console. */
export function getBOMEncoding(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | null
