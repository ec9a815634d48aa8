/** Explains why a table's requests were throttled in the time that the charts show. */
import type { Point } from '../../api/history.ts'
import { dateTime } from '../../model/format.ts'
import { Card, Grid } from '../../ui/layout.tsx'

const PREFIX = 'throttled:'
const ADVICE: Record<string, string> = {
  provisioned:
    'The table or an index has used up its provisioned units. See under Callers who used them. Raise them, or switch to on-demand mode.',
  'key-range': 'One partition key gets too many requests. Find it under Hottest keys, and spread its load.',
  'on-demand-growth': 'The load grew faster than the on-demand capacity. Raise the warm throughput.',
  'on-demand-maximum': 'The table or an index has reached its on-demand maximum. Raise it.',
  'account-quota': 'The account has reached its quota. Ask an administrator to raise it.',
  simulated: 'The tag tavola:throttle simulates throttling. Remove it under Settings.',
  'server-queue': 'Requests arrive faster than they are served. Add API servers or storage nodes.',
  'log-backlog': "Writes wait for a partition's log. Check the disk or NATS, and look for hot keys.",
  'index-backlog': 'A global index cannot keep up. Check whether one of its keys gets most writes.',
  'storage-connection': "A storage node has too many calls from one server. Check the network and that server's CPU.",
  'server-connection': 'Too many calls wait for one storage node. Check that node, or add storage nodes.',
  'request-memory': 'The memory for requests is used up. Send fewer large requests at once, or add API servers.',
}

export function ThrottleCauses({ points }: { points: Point[] }) {
  const lastSeen = new Map<string, number>()
  for (const { time, figures } of points)
    for (const name of Object.keys(figures)) if (name.startsWith(PREFIX)) lastSeen.set(name.slice(PREFIX.length), time)
  if (lastSeen.size === 0) return null
  return (
    <Card title="Why requests were throttled">
      <Grid
        label="Causes of throttling"
        rows={[...lastSeen]}
        columns={[
          ['Cause', ([cause]) => cause],
          ['What to do', ([cause]) => <p class="wrap">{ADVICE[cause]}</p>],
          ['Last seen', ([, time]) => dateTime(time)],
        ]}
      />
    </Card>
  )
}
