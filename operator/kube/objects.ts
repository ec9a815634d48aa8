/** Kubernetes objects in their JSON form, with timestamps as strings. */
import type {
  V1LabelSelector,
  V1NetworkPolicySpec,
  V1PersistentVolumeClaimSpec,
  V1PodDisruptionBudgetSpec,
  V1PodSpec,
  V1ResourceRequirements,
  V1ServiceSpec,
  V1StatefulSetSpec,
} from '@kubernetes/client-node'

export type {
  V1LabelSelector as LabelSelector,
  V1PodSpec as PodSpec,
  V1ResourceRequirements as ResourceRequirements,
  V1StatefulSetSpec as StatefulSetSpec,
}

export type Metadata = {
  name: string
  namespace?: string
  uid?: string
  resourceVersion?: string
  generation?: number
  creationTimestamp?: string
  deletionTimestamp?: string
  labels?: { [name: string]: string }
  annotations?: { [name: string]: string }
  finalizers?: string[]
  ownerReferences?: OwnerReference[]
}

export type OwnerReference = { apiVersion: string; kind: string; name: string; uid: string; controller: boolean }

export type KubeObject = { apiVersion?: string; kind?: string; metadata: Metadata }

/** A desired object, without the fields that Kubernetes adds. */
export type Manifest = KubeObject & { apiVersion: string; kind: string }

export type Condition = {
  type: string
  status: 'True' | 'False' | 'Unknown'
  reason: string
  message: string
  observedGeneration?: number
  lastTransitionTime: string
}

/** The status fields that all custom resources have. */
export type Observed = { observedGeneration?: number; conditions?: Condition[] }
export type CustomResource = KubeObject & { status?: Observed }

export type StatefulSet = KubeObject & {
  spec: V1StatefulSetSpec
  status?: { replicas?: number; readyReplicas?: number; updateRevision?: string; observedGeneration?: number }
}
export type Pod = KubeObject & {
  spec: V1PodSpec
  status?: {
    phase?: string
    conditions?: { type: string; status: string }[]
    initContainerStatuses?: { name: string; state?: { running?: object } }[]
    containerStatuses?: { state?: { waiting?: object } }[]
  }
}
export type Service = KubeObject & { spec: V1ServiceSpec }
export type PodDisruptionBudget = KubeObject & { spec: V1PodDisruptionBudgetSpec }
export type NetworkPolicy = KubeObject & { spec: V1NetworkPolicySpec }
export type PersistentVolumeClaim = KubeObject & {
  spec: V1PersistentVolumeClaimSpec
  status?: { phase?: string; capacity?: { [resource: string]: string } }
}
/** The values of `data` are base64. */
export type Secret = KubeObject & { data?: { [name: string]: string } }
export type ConfigMap = KubeObject & { data?: { [name: string]: string } }
export type Lease = KubeObject & {
  spec?: {
    holderIdentity?: string
    leaseDurationSeconds?: number
    acquireTime?: string
    renewTime?: string
    leaseTransitions?: number
  }
}
export type Definition = KubeObject & {
  spec: { versions: { name: string; storage: boolean }[] }
  status: { storedVersions: string[] }
}
export type KubeEvent = KubeObject & {
  involvedObject: { uid?: string }
  reason?: string
  message?: string
  lastTimestamp?: string | null
}
