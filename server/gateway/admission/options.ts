/** The settings of capacity enforcement, quotas and the fair queue. Everything is off by default. */
export type AdmissionOptions = {
  enforceCapacity?: boolean
  burstSeconds?: number
  /** By default, the queue is used if capacity is enforced. */
  fairQueue?: boolean
  simulateThrottling?: boolean
  quotaTables?: number
  quotaBytes?: number
  quotaReadUnits?: number
  quotaWriteUnits?: number
  quotaTableUnits?: number
}
