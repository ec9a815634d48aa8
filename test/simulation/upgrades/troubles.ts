/** What happens to the processes of an upgrade. */
import { CONTROLLER_ELECTION } from '../../../server/ports/metadata/keys.ts'
import type { World } from '../world.ts'
import type { Trouble } from './script.ts'

export function restart(world: World, name: string, isNew: boolean): void {
  const { upgraded } = world.options.upgrade!
  if (isNew) upgraded.add(name)
  else upgraded.delete(name)
  world.trace.note(`${name} restarts with the ${isNew ? 'new' : 'old'} release`)
  beginTrouble(world, name, 'kill')()
}

/** Returns the function that ends the trouble. */
export function beginTrouble(world: World, name: string, trouble: Trouble): () => void {
  const { network } = world
  world.trace.note(`fault: ${name}: ${trouble}`)
  if (trouble === 'kill') {
    world.killNode(name, 'end of the process')
    world.killServer(name)
    return () => (name.startsWith('n') ? world.startNode(name) : world.startServer(name))
  }
  if (trouble === 'pause') {
    const process = world.process(name)
    process?.freeze()
    return () => process?.thaw()
  }
  const peers = [
    'metadata',
    ...(trouble === 'cut from all' ? ['log', ...world.nodes.keys(), ...world.servers.keys()] : []),
  ]
  for (const peer of peers) network.cut(name, peer)
  return () => {
    for (const peer of peers) network.join(name, peer)
  }
}

export function controllerOf(world: World): string | undefined {
  const lease = world.metadata.entries.get(CONTROLLER_ELECTION)?.value
  return lease && world.servers.keys().find(name => world.servers.get(name)!.leaseId() === lease)
}
