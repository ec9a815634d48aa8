/** The messages between a test and the process that runs its cluster. */
import type { Images } from './kubelet/images.ts'
import type { Family } from './network/addresses.ts'

export type InsideOptions = {
  folder: string
  zones: number
  nodesPerZone: number
  nodeGraceSeconds: number
  evictionSeconds: number
  /** The IP families of pods and Services. The first is the primary one. */
  families: Family[]
  /** Enforces NetworkPolicies, which needs nftables. */
  networkPolicies?: boolean
  /** Runs all containers as this user, in group 0 and without capabilities. */
  assignedUser?: number
  /** Additional images. */
  images?: Images
}

export type Asked = {
  id: number
  ask: 'crashNode' | 'startNode' | 'crashPod' | 'stop' | 'start' | 'freeze' | 'resume'
  /** A node, a pod's uid, a program of the control plane. */
  of: string
}

/** The socket in the folder that leads inside. */
export const GATEWAY = 'gateway'
