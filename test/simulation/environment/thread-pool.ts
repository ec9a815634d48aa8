/** A run never returns to Node's event loop, so the work for which backups would wait there is done at once. */
import { syncBuiltinESMExports } from 'node:module'
import { Transform } from 'node:stream'
import timers from 'node:timers/promises'
import zlib from 'node:zlib'
import { Thread } from '../../../server/base/threads/thread.ts'
import { tempMethods } from '../../../server/services/backup/snapshots/temp-rows.ts'

/** Each write must be a whole frame. */
class FrameDecoder extends Transform {
  bytesWritten = 0

  override _transform(frame: Buffer, _: string, done: (error: null, content: Buffer) => void): void {
    this.bytesWritten += frame.length
    done(null, zlib.zstdDecompressSync(frame))
  }
}

/** Lasts until the returned function is called. */
export function withoutThreadPool(): () => void {
  let methods: ReturnType<typeof tempMethods> | undefined
  const undos = [
    // The scratch rows of restores are the only thread that a run reaches.
    replace(Thread.prototype, 'call', async (name: string, ...values: unknown[]) =>
      Reflect.get((methods ??= tempMethods()), name)(...values),
    ),
    replace(timers, 'setImmediate', async () => {}),
    replace(zlib, 'createZstdDecompress', () => new FrameDecoder()),
    replace(zlib, 'gzip', (text: string, _: object, done: (error: null, file: Buffer) => void) =>
      done(null, zlib.gzipSync(text)),
    ),
    replace(zlib, 'zstdCompress', (content: Buffer, done: (error: null, frame: Buffer) => void) =>
      done(null, zlib.zstdCompressSync(content)),
    ),
  ]
  return () => undos.map(undo => undo())
}

function replace<M extends object>(module: M, name: keyof M, by: unknown): () => void {
  const original = module[name]
  const set = (value: unknown) => {
    Object.defineProperty(module, name, { value })
    syncBuiltinESMExports()
  }
  set(by)
  return () => set(original)
}
