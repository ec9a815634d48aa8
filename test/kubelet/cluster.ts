/** Starts a Kubernetes cluster whose nodes run real containers. */
import { readdirSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { binariesHere } from '../../scripts/cluster/binaries.ts'
import { KUBE_ROUTER, KUBECTL, PROGRAMS } from '../../scripts/kubelet/binaries.ts'
import { buildExampleImage, buildImage, buildReleasedImage, buildStandIns } from './images.ts'
import { folderOf, startSandbox } from './sandbox.ts'

export type ClusterOptions = {
  /** Three nodes are in three zones. A fourth is `RESERVED_NODE`. */
  nodes: 1 | 3 | 4
  /** The name that `docker build` would give to Tavola's image. */
  image: string
  /** A second image, which is built from a released commit. */
  released?: { commit: string; image: string }
  /** The name of the example application's image, if it is needed. */
  exampleImage?: string
  enforcesNetworkPolicies?: boolean
}

export type Cluster = {
  kubeconfig: string
  /** These words before a command run it in the cluster's network. */
  inNetwork: string[]
  setPower(node: string, power: 'on' | 'off'): Promise<void>
  stop(): Promise<void>
}

/** It has no zone, and runs only the pods that name it. */
export const RESERVED_NODE = 'node4'

const fullName = (image: string) => (image.includes('/') ? image : `docker.io/library/${image}`)

export async function startCluster(options: ClusterOptions, logs: string): Promise<Cluster> {
  const { nodes, image, released, exampleImage, enforcesNetworkPolicies } = options
  const standIns = await buildStandIns(logs)
  const files: Record<string, string> = { 'stand-ins': standIns, etcd: binariesHere().etcd }
  files['image-1.tar'] = await buildImage(standIns, logs)
  if (released) files['image-2.tar'] = await buildReleasedImage(released.commit, standIns, logs)
  if (enforcesNetworkPolicies) files['kube-router'] = join(folderOf(KUBE_ROUTER), 'kube-router')
  for (const folder of [...PROGRAMS, KUBECTL].map(folderOf))
    for (const name of readdirSync(folder)) if (!name.endsWith('.txt')) files[name] = join(folder, name)
  const images = (released ? [image, released.image] : [image]).map(fullName)
  if (exampleImage) {
    images.push(exampleImage)
    files[`image-${images.length}.tar`] = await buildExampleImage(standIns, logs)
  }
  const { work, inNetwork, stop } = await startSandbox(['cluster.sh', `${nodes}`, ...images], files, logs)
  const setPower = (node: string, power: 'on' | 'off') => {
    const path = join(work, `${node}.off`)
    return power === 'on' ? rm(path) : writeFile(path, '')
  }
  return { kubeconfig: join(work, 'kubeconfig'), inNetwork, setPower, stop }
}
