/** Decides which installation the files of a storage node belong to, and records that in its data folder. */

import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { systemFiles } from '../../base/filesystem.ts'
import type { Logger } from '../../base/logger.ts'
import { systemRandom } from '../../base/random.ts'
import { createInstallation } from '../../cluster/state/installation.ts'
import type { Member } from '../../cluster/state/installation-guard.ts'
import { CREATED_FILES, PARTITIONS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { partitionsFolder } from '../adapters/data-folder.ts'
import { type InstallationOptions, identifyAsNew } from '../installation.ts'

const FILE = 'installation'

type NodeOptions = InstallationOptions & { node: string; dataDir: string; logger: Logger }

/**
 * Partition IDs are random, so an etcd that knows one of the node's files is the right one, even if it has no ID yet.
 * That is the case after an upgrade, and after a snapshot from before the upgrade was restored. Errors: FatalError.
 */
export async function storageMember(metadata: Metadata, options: NodeOptions): Promise<Member> {
  const { node, dataDir, installation } = options
  const partitions = new Set(await partitionFilesIn(dataDir))
  const remembered = await readRemembered(dataDir)
  const identify = async () => {
    if (partitions.size === 0) return installation ?? identifyAsNew(metadata)
    if (!(await knowsAny(metadata, partitions))) return remembered
    const actual = await createInstallation(metadata, installation ?? remembered ?? systemRandom.uuid())
    return installation ?? actual
  }
  return { name: node, isStorage: true, identify }
}

/** Returns the IDs of the partitions that have a file. Errors: FatalError. */
export async function partitionFilesIn(dataDir: string): Promise<string[]> {
  const files = await readdir(await partitionsFolder(dataDir))
  return files.flatMap(file => /^([0-9a-f-]{36})(?:\.db)?$/.exec(file)?.[1] ?? [])
}

/** A full disk does not stop the node, because its files also identify the installation. */
export async function rememberInstallation(id: string, { dataDir, logger }: NodeOptions): Promise<void> {
  if ((await readRemembered(dataDir)) === id) return
  const path = join(dataDir, FILE)
  try {
    await systemFiles.write(`${path}.new`, Readable.from([Buffer.from(`${id}\n`)]))
    await systemFiles.rename(`${path}.new`, path)
  } catch (error) {
    logger.warn({ err: error }, 'cannot record the ID of the installation in the data folder')
  }
}

/** Without a readable file, the node accepts only an etcd that knows its partitions. */
async function readRemembered(dataDir: string): Promise<string | undefined> {
  const text = await readFile(join(dataDir, FILE), 'utf8').catch(() => '')
  return text.trim() || undefined
}

async function knowsAny(metadata: Metadata, partitions: Set<string>): Promise<boolean> {
  const entries = [...(await metadata.list(PARTITIONS)), ...(await metadata.list(CREATED_FILES))]
  return entries.some(({ key }) => partitions.has(key.split('/')[1]!))
}
