/** Decides which installation and node the files of a storage node belong to, and records that in its data folder. */

import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { FatalError } from '../../base/fatal-error.ts'
import { systemFiles } from '../../base/files/filesystem.ts'
import type { Logger } from '../../base/logger.ts'
import { systemRandom } from '../../base/random.ts'
import { createInstallation } from '../../cluster/state/installation/installation.ts'
import type { Member } from '../../cluster/state/installation/installation-guard.ts'
import { CREATED_STORES, PARTITIONS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { partitionsFolder } from '../adapters/data-folder.ts'
import { type InstallationOptions, identifyAsNew } from '../installation.ts'

const INSTALLATION = 'installation'
const NODE = 'node'

type NodeOptions = InstallationOptions & { node: string; dataDir: string; logger: Logger }

/**
 * Partition IDs are random, so an etcd that knows one of the node's files is the right one, even if it has no ID yet.
 * Errors: FatalError.
 */
export async function storageMember(metadata: Metadata, options: NodeOptions): Promise<Member> {
  const { node, dataDir, installation } = options
  const partitions = new Set(await partitionFilesIn(dataDir))
  const remembered = await recall(dataDir, INSTALLATION)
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
  return files.filter(file => /^[0-9a-f-]{36}$/.test(file))
}

/** Refuses the partitions of another node. A folder without partitions may get a new name. Errors: FatalError. */
export async function checkNodeName({ node, dataDir }: NodeOptions): Promise<void> {
  const owner = await recall(dataDir, NODE)
  if (owner === undefined || owner === node || (await partitionFilesIn(dataDir)).length === 0) return
  throw new FatalError(
    `The data folder ${dataDir} holds the partitions of the node ${owner}, not of ${node}. Use --node ${owner}, or another --data-dir. If ${owner} is gone for good, delete ${join(dataDir, NODE)}.`,
  )
}

/**
 * Records the installation and the node. A folder that has partitions, but no name, gets one only if the metadata knows a
 * file under it. Otherwise one start under a wrong name would lock out the right one. Errors: MetadataUnavailable.
 */
export async function rememberIdentity(id: string, metadata: Metadata, options: NodeOptions): Promise<void> {
  const { node, dataDir } = options
  if ((await recall(dataDir, INSTALLATION)) !== id) await remember(INSTALLATION, id, options)
  if ((await recall(dataDir, NODE)) === node) return
  const marks = new Set((await partitionFilesIn(dataDir)).map(partition => `${CREATED_STORES}${partition}/${node}`))
  const isOwn = marks.size === 0 || (await metadata.list(CREATED_STORES)).some(({ key }) => marks.has(key))
  if (isOwn) await remember(NODE, node, options)
}

/** A full disk does not stop the node, because its files also identify the installation. */
async function remember(file: string, value: string, { dataDir, logger }: NodeOptions): Promise<void> {
  const path = join(dataDir, file)
  try {
    await systemFiles.write(`${path}.new`, Readable.from([Buffer.from(`${value}\n`)]))
    await systemFiles.rename(`${path}.new`, path)
  } catch (error) {
    logger.warn({ err: error }, `cannot record the ${file} in the data folder`)
  }
}

/** An unreadable file counts as none. The node then accepts only an etcd that knows its partitions. */
async function recall(dataDir: string, file: string): Promise<string | undefined> {
  const text = await readFile(join(dataDir, file), 'utf8').catch(() => '')
  return text.trim() || undefined
}

async function knowsAny(metadata: Metadata, partitions: Set<string>): Promise<boolean> {
  const entries = [...(await metadata.list(PARTITIONS)), ...(await metadata.list(CREATED_STORES))]
  return entries.some(({ key }) => partitions.has(key.split('/')[1]!))
}
