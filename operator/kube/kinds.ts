/** Kubernetes kinds and their API paths. */
import type {
  ConfigMap,
  Definition,
  KubeEvent,
  KubeObject,
  Lease,
  NetworkPolicy,
  OwnerReference,
  PersistentVolumeClaim,
  Pod,
  PodDisruptionBudget,
  Secret,
  Service,
  StatefulSet,
} from './objects.ts'

/** The member `of` exists only to carry the object type. */
export type Kind<T extends KubeObject> = {
  /** `v1`, `apps/v1` ... */
  apiVersion: string
  kind: string
  plural: string
  readonly of?: T
}

function kind<T extends KubeObject>(apiVersion: string, kind: string, plural: string): Kind<T> {
  return { apiVersion, kind, plural }
}

export const STATEFUL_SETS = kind<StatefulSet>('apps/v1', 'StatefulSet', 'statefulsets')
export const PODS = kind<Pod>('v1', 'Pod', 'pods')
export const SERVICES = kind<Service>('v1', 'Service', 'services')
export const VOLUME_CLAIMS = kind<PersistentVolumeClaim>('v1', 'PersistentVolumeClaim', 'persistentvolumeclaims')
export const DISRUPTION_BUDGETS = kind<PodDisruptionBudget>('policy/v1', 'PodDisruptionBudget', 'poddisruptionbudgets')
export const NETWORK_POLICIES = kind<NetworkPolicy>('networking.k8s.io/v1', 'NetworkPolicy', 'networkpolicies')
export const SECRETS = kind<Secret>('v1', 'Secret', 'secrets')
export const CONFIG_MAPS = kind<ConfigMap>('v1', 'ConfigMap', 'configmaps')
export const LEASES = kind<Lease>('coordination.k8s.io/v1', 'Lease', 'leases')
export const NAMESPACES = kind<KubeObject>('v1', 'Namespace', 'namespaces')
export const NODES = kind<KubeObject>('v1', 'Node', 'nodes')
export const CORE_EVENTS = kind<KubeEvent>('v1', 'Event', 'events')
export const EVENTS = kind<KubeObject>('events.k8s.io/v1', 'Event', 'events')
export const DEFINITIONS = kind<Definition>(
  'apiextensions.k8s.io/v1',
  'CustomResourceDefinition',
  'customresourcedefinitions',
)

/** Returns the path of a collection. Without a namespace, it covers all namespaces. */
export function pathOf({ apiVersion, plural }: Kind<KubeObject>, namespace?: string): string {
  const scope = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`
  return `${apiVersion.includes('/') ? '/apis' : '/api'}/${apiVersion}${scope}/${plural}`
}

/** Returns `namespace/name`, the key in caches and queues. */
export function keyOf({ metadata }: KubeObject): string {
  return `${metadata.namespace ?? ''}/${metadata.name}`
}

/** The namespace and the name of a key. */
export function partsOf(key: string): [namespace: string, name: string] {
  const slash = key.indexOf('/')
  return [key.slice(0, slash), key.slice(slash + 1)]
}

/** Returns the reference with which Kubernetes deletes an object together with its owner. */
export function referenceTo({ apiVersion, kind }: Kind<KubeObject>, { metadata }: KubeObject): OwnerReference {
  return { apiVersion, kind, name: metadata.name, uid: metadata.uid!, controller: true }
}
