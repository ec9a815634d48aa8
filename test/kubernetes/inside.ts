/**
 * The first process of the cluster's process and network namespaces. It executes its parent's requests, and ends the
 * whole cluster when the parent exits.
 */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { kubernetesBinariesHere } from '../../scripts/kubernetes/binaries.ts'
import { Client } from './client.ts'
import { startControlPlane } from './control-plane.ts'
import { provideDisks } from './kubelet/disks.ts'
import { serveExec } from './kubelet/exec.ts'
import { imagesOf } from './kubelet/images.ts'
import { Node } from './kubelet/node.ts'
import { bridgeAddress, NETWORKS } from './network/addresses.ts'
import { serveNames } from './network/dns.ts'
import { followEndpoints } from './network/endpoints.ts'
import { openGateway } from './network/gateway.ts'
import { openNetwork } from './network/pods.ts'
import { enforcePolicies } from './network/policies.ts'
import { Services } from './network/services.ts'
import { type Asked, GATEWAY, type InsideOptions } from './protocol.ts'

async function main(options: InsideOptions): Promise<void> {
  const { folder, zones, nodesPerZone, families, assignedUser } = options
  process.on('disconnect', () => process.exit(0))
  await openNetwork(families)
  const binaries = kubernetesBinariesHere()
  const control = join(folder, 'control')
  await mkdir(control)
  const { access, programs } = await startControlPlane({ ...options, binaries, folder: control })
  const client = new Client(access)
  const services = new Services()
  services.endpoints = await followEndpoints(client, services)
  await Promise.all([serveNames(NETWORKS[families[0]!].dns, services.endpoints), openGateway(join(folder, GATEWAY))])
  if (options.networkPolicies) await enforcePolicies(client)
  const images = { ...imagesOf(binaries), ...options.images }
  const nodes = Array.from({ length: zones * nodesPerZone }, (_, i) => {
    const names = { name: `node-${i + 1}`, zone: `zone-${(i % zones) + 1}`, number: i + 1 }
    const shared = { client, images, folder: join(folder, 'pods'), families, assignedUser }
    return new Node({ ...names, ...shared })
  })
  await provideDisks(client, join(folder, 'disks'), name => nodes.find(node => node.name === name)!.zone)
  await Promise.all(nodes.map(node => node.start()))
  await serveExec(bridgeAddress(families[0]!), control, async exec =>
    (await Promise.all(nodes.flatMap(({ pods }) => pods).map(pod => pod.exec(exec)))).find(Boolean),
  )
  const find = (name: string) => nodes.find(node => node.name === name)!
  const program = (name: string) => programs[name as keyof typeof programs]
  const actions: Record<Asked['ask'], (of: string) => unknown> = {
    crashNode: name => find(name).crash(),
    startNode: name => find(name).start(),
    crashPod: uid => nodes.some(node => node.crashPod(uid)),
    stop: name => program(name).stop('SIGKILL'),
    start: name => program(name).start(),
    freeze: name => program(name).freeze(),
    resume: name => program(name).resume(),
  }
  process.on('message', async ({ id, ask, of }: Asked) => {
    try {
      process.send!({ id, result: await actions[ask](of) })
    } catch (error) {
      process.send!({ id, error: (error as Error).message })
    }
  })
  process.send!({ access, nodes: nodes.map(({ name, zone }) => ({ name, zone })) })
}

await main(JSON.parse(process.argv[2]!) as InsideOptions)
