/** A storage node's part in `tavola recover`: its copy of the metadata, and whether it has crashed. */

import { open, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { withTimeout } from '../../base/async/timeout.ts'
import { systemClock } from '../../base/clock.ts'
import { systemFiles } from '../../base/files/filesystem.ts'
import type { Logger } from '../../base/logger.ts'
import type { Encryption } from '../../cluster/recovery/copies.ts'
import type { JournalFile } from '../../cluster/recovery/copy-journal.ts'
import { NodeCopy } from '../../cluster/recovery/node-copy.ts'
import { nodeFacts } from '../../cluster/rpc/methods/recovery.ts'
import type { AnyMethod } from '../../cluster/rpc/methods.ts'
import type { NodeFacts } from '../../cluster/state/installation/recovery-calls.ts'
import type { LogStore } from '../../ports/log/log.ts'
import { partitionFilesIn } from './node-identity.ts'

type AgentDeps = {
  node: string
  dataDir: string
  encryption: Encryption
  logger: Logger
  /** Connects to the logs anew, which lists them. */
  openLogs(): Promise<LogStore>
}

/** This is below the time limit of an RPC. */
const LIST_MS = 6000

export class RecoveryAgent {
  readonly copy: NodeCopy
  /** See `NodeFacts`. */
  hasCrashed = false
  readonly #deps: AgentDeps
  /** This file exists while the stores may lack entries that the node has applied. */
  readonly #inUse: string
  readonly #method = { ...nodeFacts, call: () => this.#facts() } as AnyMethod

  constructor(deps: AgentDeps) {
    this.#deps = deps
    this.#inUse = join(deps.dataDir, 'in-use')
    this.copy = new NodeCopy({
      ...deps,
      clock: systemClock,
      file: journalAt(join(deps.dataDir, 'metadata-copy'), deps.logger),
    })
  }

  async load(): Promise<void> {
    await this.copy.load()
    this.hasCrashed = await systemFiles.exists(this.#inUse)
  }

  methodFor(name: string): AnyMethod | undefined {
    return name === nodeFacts.name ? this.#method : undefined
  }

  /** Call this before a partition is opened. A full disk does not stop the node. */
  async opening(): Promise<void> {
    await write(this.#inUse, 'w', '')
      .then(() => syncFolder(this.#inUse))
      .catch(err => this.#deps.logger.warn({ err }, 'cannot mark the data folder as in use'))
  }

  /** Call this when all files are closed. `hadLogs` says that each has been compared with its log since the start. */
  async closed(hadLogs: boolean): Promise<void> {
    if (hadLogs || !this.hasCrashed)
      await rm(this.#inUse, { force: true }).catch(err =>
        this.#deps.logger.warn({ err }, 'cannot record the orderly stop in the data folder'),
      )
  }

  async #facts(): Promise<NodeFacts> {
    const { dataDir, openLogs } = this.#deps
    const list = async () => {
      const logs = await openLogs()
      return logs.close().then(() => logs.partitions())
    }
    const logs = await withTimeout(systemClock, LIST_MS, list()).catch(
      err => void this.#deps.logger.warn({ err }, 'cannot list the logs for a recovery'),
    )
    return { copy: this.copy.copy, files: await partitionFilesIn(dataDir), logs, hasCrashed: this.hasCrashed }
  }
}

function journalAt(path: string, logger: Logger): JournalFile {
  const ignoreMissing = (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? '' : Promise.reject(error))
  return {
    // An unreadable copy counts as none, because the other nodes have theirs.
    read: () =>
      readFile(path, 'utf8')
        .catch(ignoreMissing)
        .catch(err => {
          logger.warn({ err }, 'cannot read the copy of the metadata; it is written anew')
          return ''
        }),
    append: text => write(path, 'a', text),
    async replace(text) {
      await write(`${path}.new`, 'w', text)
      await rename(`${path}.new`, path)
      await syncFolder(path)
    },
    setAside: async () => void (await rename(path, `${path}.replaced-${systemClock.now()}`).catch(ignoreMissing)),
  }
}

async function write(path: string, flag: string, text: string): Promise<void> {
  await writeFile(path, text, { flag, flush: true })
}

async function syncFolder(ofStore: string): Promise<void> {
  if (process.platform === 'win32') return
  const folder = await open(dirname(ofStore))
  await folder.sync().finally(() => folder.close())
}
