/** Tests the operator in three zones with open authentication. Run it with `npm run suite -- operator`. */
import test from 'ava'
import { Cluster } from './cluster.ts'
import { testBackups } from './scenarios/backups.ts'
import { testCrashes, testFaults, testOutage } from './scenarios/faults.ts'
import { testTables } from './scenarios/tables.ts'

const cluster = new Cluster()

test.before(() => cluster.start())
test.after.always(() => cluster.stop())

// test/long/operator/crashes.test.ts tries every step.
testCrashes(cluster, { creation: [2, 4], deletion: [1, 2] })
testFaults(cluster)
testBackups(cluster)
testTables(cluster)
testOutage(cluster, { poolNodes: 3 })
