/** Maps container images to programs of this machine. */
import { mkdirSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import type { Binaries } from '../../../scripts/cluster/binaries.ts'
import { CHECKOUT, contentsOf, environmentOf, readDockerfile, settingOf } from '../../image/dockerfile.ts'

export type Image = {
  entrypoint: string[]
  environment?: Record<string, string>
  workingDir?: string
  /** Files and folders in the image, and where they are on this machine. */
  files: Record<string, string>
  /** Folders that all containers of the image share and may write, and where they are on this machine. */
  caches?: Record<string, string>
  /** Whether the image includes this machine's shell and tools. */
  tools: boolean
}

const COMPILE_CACHE = 'node_modules/.cache/tavola'

/** By the name in the reference, without registry and version. */
export type Images = Record<string, Image>

/** Tavola is this checkout, as the Dockerfile takes it, run by this process's Node. */
export function tavolaImage(): Image {
  const stages = readDockerfile()
  const image = stages.at(-1)!
  const workingDir = settingOf(image, 'WORKDIR')!
  const app = [...contentsOf(stages), 'node_modules']
  // Without a compile cache, every pod spends several CPU seconds on its start, and here all pods share a few cores.
  const cache = join(CHECKOUT, 'node_modules/.cache/tavola-pods')
  for (const folder of [cache, join(CHECKOUT, COMPILE_CACHE)]) mkdirSync(folder, { recursive: true })
  return {
    entrypoint: JSON.parse(settingOf(image, 'ENTRYPOINT')!) as string[],
    environment: environmentOf(image),
    workingDir,
    files: {
      ...Object.fromEntries(app.map(name => [`${workingDir}/${name}`, realpathSync(join(CHECKOUT, name))])),
      '/opt/bin/node': process.execPath,
    },
    caches: { [`${workingDir}/${COMPILE_CACHE}`]: cache },
    tools: true,
  }
}

export function imagesOf({ etcd, nats }: Binaries): Images {
  return {
    tavola: tavolaImage(),
    etcd: { entrypoint: ['/usr/local/bin/etcd'], files: { '/usr/local/bin/etcd': etcd }, tools: false },
    nats: { entrypoint: ['/nats-server'], files: { '/nats-server': nats }, tools: true },
    busybox: { entrypoint: ['sh'], files: {}, tools: true },
  }
}

/** Errors: there is none of that name. */
export function imageOf(images: Images, reference: string): Image {
  const [, name = ''] = /([^/:@]+)(?::[^/]*)?(?:@.*)?$/.exec(reference) ?? []
  const image = images[name]
  if (!image) throw new Error(`no image ${reference}: there are ${Object.keys(images).join(', ')}`)
  return image
}
