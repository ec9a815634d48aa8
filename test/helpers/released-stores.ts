/** Writes stores with the code of the released versions, which is taken from the git history. */
import { pathToFileURL } from 'node:url'
import { ofCommit } from '../../scripts/harness/builds.ts'

const FOLDERS = {
  '58eddbf': { engine: 'server', encryption: undefined },
  b98f5b0: { engine: 'server', encryption: 'server/encryption' },
  edcc1d84: { engine: 'server/engine', encryption: 'server/ports/encryption' },
}
const TAIL_BYTES = 1e6

export type Commit = keyof typeof FOLDERS
export type Released = Awaited<ReturnType<typeof releasedCode>>

/** The modules have no types, because they are not part of this checkout. */
export async function releasedCode(commit: Commit) {
  const { main, remove } = await ofCommit(commit)
  const { engine, encryption } = FOLDERS[commit]
  const load = (file: string) => import(new URL(`../${file}.ts`, pathToFileURL(main)).href)
  const { Store } = await load(`${engine}/store/store`)
  const { encodeEntry } = await load(`${engine}/partition/entry`)
  /** Only edcc1d84 can create `format` 5. */
  const open = (path: string, partition: string, format?: number) =>
    new Store(path, partition, TAIL_BYTES, undefined, format)
  return {
    open,
    remove,
    encodeEntry,
    ...(encryption && {
      reencryptPage: (await load(`${engine}/store/reencrypt`)).reencryptPage,
      DataKey: (await load(`${encryption}/data-key`)).DataKey,
      Keyring: (await load(`${encryption}/keyring`)).Keyring,
    }),
  }
}
