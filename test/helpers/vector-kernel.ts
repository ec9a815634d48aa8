import { readFileSync } from 'node:fs'
import wabt from 'wabt'

/** Compiles the WebAssembly text of vector search. */
export async function compileKernel(): Promise<Buffer> {
  const text = readFileSync(new URL('../../server/engine/vectors/kernel.wat', import.meta.url), 'utf8')
  const module = (await wabt()).parseWat('kernel.wat', text, { relaxed_simd: true })
  return Buffer.from(module.toBinary({}).buffer)
}
