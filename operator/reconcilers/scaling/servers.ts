/** Observes the API servers' Deployment for scaling. */
import type { LoadRecord } from '../../../server/cluster/state/reports/scaling-records.ts'
import type { Kind } from '../../kube/kinds.ts'
import type { KubeObject } from '../../kube/objects.ts'
import type { Context } from '../context.ts'
import { loadOf, type Observers, type Subject } from './subject.ts'

type Deployment = KubeObject & { spec: { replicas: number }; status?: { readyReplicas?: number } }

export const DEPLOYMENTS: Kind<Deployment> = { apiVersion: 'apps/v1', kind: 'Deployment', plural: 'deployments' }

const MIN_PODS = 3

export function serverObservers(context: Context): Observers {
  const { deployment, maxPods } = context.scaling.servers
  return new Map(deployment && maxPods ? [['servers', loads => observe(deployment, maxPods, loads, context)]] : [])
}

async function observe(
  name: string,
  maxPods: number,
  all: LoadRecord[],
  { client, defaults: { namespace }, scaling }: Context,
): Promise<Subject> {
  const deployment = await client.get(DEPLOYMENTS, namespace, name)
  if (!deployment) throw new Error(`the Deployment ${namespace}/${name} does not exist`)
  const loads = all.filter(({ node }) => node === undefined)
  const isComplete = loads.length >= Math.max(1, deployment.status?.readyReplicas ?? 0)
  return {
    ...loadOf(loads, scaling.servers),
    pods: deployment.spec.replicas,
    minPods: scaling.servers.minPods ?? Math.min(MIN_PODS, maxPods),
    maxPods,
    step: 1,
    holdDown: isComplete ? undefined : 'not all servers report their load',
    objects: [deployment],
    apply: replicas => client.merge(DEPLOYMENTS, { metadata: { namespace, name }, spec: { replicas } } as Deployment),
  }
}
