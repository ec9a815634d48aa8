/** The problems of global tables. In these released names, "Replica" is the table of one region. */
import type { Reason } from './reason.ts'

export const REGION_REASONS = {
  ReplicationFailing: {
    concerns: 'replication',
    alert: { severity: 'critical', for: '5m' },
    summary: 'A global table receives no writes from another region.',
    action:
      'Run `tavola status` for the region and the cause. Local requests are still served. A region that is away ' +
      'for 7 days is removed. If it is lost for good, run `tavola remove-replica`; see ' +
      'docs/operate/global-tables.md.',
  },
  ReplicationLate: {
    concerns: 'replication',
    alert: { severity: 'warning', for: '10m' },
    summary: 'The writes of another region arrive more than a minute late.',
    action:
      'Watch tavola_replication_backlog, which shrinks after an outage. If it grows, check the network between ' +
      'the regions, and the CPU of the controller and the storage nodes. Late writes are lost if their region ' +
      'is.',
  },
  RegionClockOffset: {
    concerns: 'replication',
    alert: { severity: 'warning', for: '15m' },
    summary: 'The clocks of two regions differ by more than a second.',
    action:
      'Run `tavola status` for the offset, and repair the time synchronization of the machines. The regions ' +
      'still converge, but the one whose clock is ahead wins conflicts that it should lose.',
  },
  ReplicaSettingsRefused: {
    concerns: 'replication',
    alert: { severity: 'warning', for: '15m' },
    summary: 'A region of a global table cannot adopt a setting of the others.',
    action:
      'Run `tavola status` for the cause, such as an encryption key that this region lacks. Remove the cause, ' +
      'or change the setting back. Items are still replicated.',
  },
  ReplicaCreationFailed: {
    concerns: 'replication',
    alert: { severity: 'warning' },
    summary: 'Another region has refused to join a global table.',
    action:
      'Run `tavola status` for the cause, such as a quota or a table of the same name. Remove it, and add the ' +
      'region again. Otherwise the alert ends after a day.',
  },
  ReplicaRemoved: {
    concerns: 'replication',
    alert: { severity: 'critical' },
    summary: 'A table was removed from its global table, and is now regional.',
    action:
      'Send its clients to another region, because their writes stay here. Save the items that only this region ' +
      'has, delete the table, and add the region again; see docs/operate/global-tables.md. The alert ends with ' +
      'the table, or after 7 days.',
  },
  ReplicaIncomplete: {
    concerns: 'replication',
    alert: { severity: 'critical' },
    summary: 'A new region lost its last peer while it was being copied, and lacks some items.',
    action:
      'Do not send clients to this table. Copy the missing items from another region or a backup, or delete the ' +
      'table. The alert ends with the table, or after 7 days.',
  },
  RegionOutdated: {
    concerns: 'replication',
    alert: { severity: 'critical' },
    summary: 'This region runs from an older copy of a global table, and refuses its reads and writes.',
    action:
      'Send its clients to another region. The status says whether the table is repairing itself. If it is not, ' +
      'put the latest data back, or remove the region and add it again; see docs/operate/global-tables.md.',
  },
  RegionRepaired: {
    alert: { severity: 'warning' },
    summary: 'This region had lost writes of a global table, and has fetched them from another region.',
    action:
      'Find out why the region went back in time, and check its regional tables, which no other region can ' +
      'repair. The alert ends after a day.',
  },
  ReplicaChangeUndone: {
    alert: { severity: 'warning' },
    summary: 'A change of a global table has lost against a later one in another region.',
    action:
      '`tavola status` names the index or the billing mode. The regions agree again. Check that no application ' +
      'depends on the undone change. The alert ends eight days after that change.',
  },
} as const satisfies Record<string, Reason>
