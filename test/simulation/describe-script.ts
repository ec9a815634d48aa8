/** Describes a script in words, for failure reports. */
import { seconds } from './fault.ts'
import { faultOf } from './faults.ts'
import type { Script, Step } from './script.ts'

export function say({ seed, setup, steps, faults }: Script): string {
  const { nodes, servers, partitions, replicas, localIndex, globalIndex, stream, timeToLive, leaseMs, depth } = setup
  const parts = [
    localIndex && 'a local index',
    globalIndex && 'a global index',
    setup.vectors?.isLate === false && 'a vector index',
    stream && 'a stream',
    timeToLive && 'a time to live',
  ]
  const table = parts.filter(part => part !== false).join(', ')
  const lines = [
    `Seed ${seed}: ${counted(nodes, 'node')}, ${counted(servers, 'server')}; a table of ${counted(partitions, 'partition')} with ${counted(replicas, 'replica')}${table && ` and ${table}`}.`,
    `Leases of ${seconds(leaseMs)}, logs that take ${counted(depth, 'append')} at once.`,
  ]
  if (setup.consumers) lines.push(`Consumers read the streams every ${seconds(setup.consumers.pauseMs)}.`)
  if (setup.sealMs !== undefined) lines.push(`Merges are given up after ${seconds(setup.sealMs)} of sealing.`)
  if (setup.build)
    lines.push(
      `An index of ${setup.build.items} further items is being built, a page every ${seconds(setup.build.pageMs)}.`,
    )
  if (setup.archives) lines.push('The table has point-in-time recovery.')
  if (setup.backupAt !== undefined) lines.push(`After ${seconds(setup.backupAt)} a backup is taken, and then restored.`)
  if (setup.jobs) lines.push(`An export and an import run too. Jobs above ${setup.jobs.smallBytes} bytes are large.`)
  for (const { victim, step, afterMs, ms } of setup.jobs?.crashes ?? [])
    lines.push(`A ${victim} dies ${seconds(afterMs)} into the step ${step}, and is down for ${seconds(ms)}.`)
  if (setup.disaster) {
    const { at, loses, crashes } = setup.disaster
    lines.push(`After ${seconds(at)} the cluster loses its ${loses.join(' and ')}${crashes ? ', and crashes' : ''}.`)
  }
  for (const [client, own] of Map.groupBy(steps, ({ client }) => client))
    lines.push(`Client ${client}: ${own.map(saidStep).join('; ')}.`)
  for (const fault of faults) lines.push(`After ${seconds(fault.at)} ${faultOf(fault.kind).say(fault)}.`)
  return lines.join('\n')
}

function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`
}

function saidStep(step: Step): string {
  const wait = step.pause > 0 ? `waits ${step.pause} ms, ` : ''
  return `${wait}asks s${step.server} to ${saidRequest(step)}`
}

function saidRequest(step: Step): string {
  const token = 'token' in step && step.token !== undefined ? `, with a token${step.again ? ', twice' : ''}` : ''
  switch (step.op) {
    case 'get':
    case 'delete':
      return `${step.op} ${step.key}`
    case 'put':
      return `put ${step.value} to ${step.key}`
    case 'putIf':
      return `put ${step.value} to ${step.key} if it is what was last seen there`
    case 'add':
      return `add ${step.by} to ${step.key}`
    case 'append':
      return `append ${step.id} to ${step.keys.join(' and ')}${token}`
    case 'readLists':
      return `read ${step.keys.join(' and ')}`
    case 'transfer':
      return `transfer ${step.amount} from ${step.from} to ${step.to}${token}`
    case 'readAccounts':
      return 'read all accounts'
    case 'putExpiring':
      return `put ${step.key}, which expires ${seconds(step.ms)} later`
    case 'getExpiring':
      return `get ${step.key}`
    case 'addIndex':
      return 'add an index'
    case 'addVectorIndex':
      return 'add a vector index'
    case 'search':
      return `search around ${step.point}`
    case 'removeIndex':
      return 'remove that index'
    case 'streamOn':
      return 'enable the stream'
    case 'streamOff':
      return 'disable the stream'
    case 'createTable':
      return `make the table ${step.name}`
    case 'deleteTable':
      return `delete the table ${step.name}`
    case 'putElsewhere':
      return `put an item to ${step.name}`
  }
}
