/** Kills the operator at every step of creating and deleting Tables. Run it with `npm run suite -- operator-crashes`. */
import test from 'ava'
import { Cluster } from '../../operator/cluster.ts'
import { testCrashes } from '../../operator/scenarios/faults.ts'

const cluster = new Cluster()
const upTo = (length: number) => Array.from({ length }, (_, i) => i + 1)

test.before(() => cluster.start())
test.after.always(() => cluster.stop())

testCrashes(cluster, { creation: upTo(20), deletion: upTo(6) })
