import { type Clock, systemClock } from '../../server/base/clock.ts'
import { EtcdMetadata } from '../../server/ports/metadata/etcd/etcd.ts'

/** Connects to the metadata of a cluster that runs with the default prefix. */
export function clusterMetadata(endpoints: string[], clock: Clock = systemClock): EtcdMetadata {
  return new EtcdMetadata({ endpoints, prefix: 'tavola/', leaseSeconds: 5, clock })
}
