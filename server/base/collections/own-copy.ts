/**
 * Copies bytes that are kept for long. `Buffer.from` would put a small copy into Node's pool of buffers, where it keeps
 * 64 KiB alive.
 */
export function ownCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
