import test from 'ava'
import { sharesOf } from '../../../server/telemetry/account-shares.ts'
import type { Figures } from '../../../server/telemetry/activity-rates.ts'

test('the tables of an account add up to its share and its mean wait', t => {
  const tables = new Map<string, Figures>([
    ['quiet', { queueWork: 100, queueRequests: 50 }],
    ['unqueued', { readUnits: 5 }],
    ['222222222222:small', { queueWork: 200, queueRequests: 10, queueSeconds: 5 }],
    ['222222222222:large', { queueWork: 700, queueRequests: 90, queueSeconds: 45 }],
  ])
  t.deepEqual(sharesOf({ servers: 2, tables }).accounts, [
    { account: '222222222222', share: 0.9, requests: 100, waitMs: 500, busiestTable: 'large' },
    { account: '123456789012', share: 0.1, requests: 50, waitMs: 0, busiestTable: 'quiet' },
  ])
})
