/** Reads the compiled console of the npm package, which scripts/build-lib.ts writes. */
import { readFile } from 'node:fs/promises'

/** `files` returns the text for a browser by its name below `/console/`. `imports` is the content of the import map. */
export type ConsoleFiles = { files: Map<string, () => Promise<string>>; imports: Record<string, string> }

/** This is the content of lib/console.json. */
export type ConsoleBundle = { texts: Record<string, string>; imports: Record<string, string> }

export async function readBundle(): Promise<ConsoleFiles> {
  const path = new URL('../../../console.json', import.meta.url)
  const { texts, imports }: ConsoleBundle = JSON.parse(await readFile(path, 'utf8'))
  return { files: new Map(Object.entries(texts).map(([name, text]) => [name, async () => text])), imports }
}
