/** Lets bytes move between a `ModuleThread` and its parent. Otherwise a message copies them twice. */

const handedOver = new WeakSet<ArrayBufferLike>()
/** A message is searched for bytes to this depth, which reaches the members of a forwarded call's arguments. */
const DEPTH = 4

/**
 * Marks bytes for transfer. The next message that contains them detaches their whole `ArrayBuffer`, so nothing else may
 * use that buffer.
 */
export function handOver<T extends Uint8Array>(bytes: T): T {
  handedOver.add(bytes.buffer)
  return bytes
}

export function transferListOf(message: unknown, depth = DEPTH): ArrayBuffer[] {
  if (ArrayBuffer.isView(message)) return handedOver.delete(message.buffer) ? [message.buffer as ArrayBuffer] : []
  if (depth === 0 || typeof message !== 'object' || message === null) return []
  return Object.values(message).flatMap(member => transferListOf(member, depth - 1))
}
