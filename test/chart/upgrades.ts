/** Takes the chart and the image of a released version from the git history, and upgrades under writes. */

import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { ofCommit } from '../../scripts/harness/builds.ts'
import { waitFor } from '../../scripts/harness/wait.ts'
import { CHECKOUT } from '../image/dockerfile.ts'
import { type Images, tavolaImage } from '../kubernetes/kubelet/images.ts'
import { type Installation, NAMESPACE } from './installation.ts'
import type { Writer } from './writer.ts'

/** These values choose the image of the released version, or that of this checkout. */
export const RELEASED_IMAGE = 'image.repository=released'
export const OWN_IMAGE = 'image.repository=tavola'

export type Release = { chart: string; images: Images; remove(): Promise<void> }

/** The image has the name `repository`, and uses the npm packages and the console of this checkout. */
export async function extractRelease(commit: string, repository = 'released'): Promise<Release> {
  // A chart may have a link to crds/.
  const { main, remove } = await ofCommit(commit, ['operator', 'helm', 'crds'])
  const folder = join(main, '../..')
  await mkdir(join(folder, 'operator/node_modules'))
  const released = tavolaImage()
  for (const name of ['bin', 'server', 'operator', 'package.json']) released.files[`/app/${name}`] = join(folder, name)
  released.files['/app/operator/node_modules'] = join(CHECKOUT, 'operator/node_modules')
  return { chart: join(folder, 'helm/tavola'), images: { [repository]: released }, remove }
}

/** Waits until only this many of Tavola's pods run another image than `repository`. */
export async function untilImage(tavola: Installation, repository: string, others = 0): Promise<void> {
  const images = async (): Promise<string[]> =>
    (await tavola.kubernetes.pods(NAMESPACE)).flatMap(({ spec, status }) => {
      const { name, image } = spec.containers[0]!
      return ['server', 'storage', 'operator'].includes(name) && status?.phase !== 'Succeeded' ? image : []
    })
  const isDone = (all: string[]): boolean => all.filter(image => !image.startsWith(`${repository}:`)).length === others
  await waitFor(`the pods run ${repository}`, images, isDone)
  if (others === 0) await tavola.rolledOut()
}

/** Returns the versions in which Kubernetes may have stored any of Tavola's resources. */
export async function storedVersions({ kubernetes }: Installation): Promise<string[]> {
  const { stdout } = await kubernetes.kubectl(['get', 'crd', '-o', 'jsonpath={.items[*].status.storedVersions[*]}'])
  return [...new Set(stdout.split(' '))].sort()
}

/** Writes during a change, and asserts that no write fails or is lost. */
export async function assertUnharmed(
  t: ExecutionContext,
  writer: Writer,
  change: () => Promise<unknown>,
): Promise<void> {
  const { failures, lost, writes, slowestMs } = await writer.during(change)
  t.log(`${writes} writes, the slowest in ${slowestMs} ms`)
  t.deepEqual({ failures, lost }, { failures: [], lost: [] })
}
