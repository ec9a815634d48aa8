/** Runs the scenarios that stay within their own namespaces, on one node. Run it with `npm run suite -- operator`. */
import test from 'ava'
import { Cluster } from './cluster.ts'
import { testMonitoring } from './scenarios/monitoring.ts'
import { testResources } from './scenarios/resources.ts'
import { testTeams } from './scenarios/teams.ts'

const cluster = new Cluster()

test.before(() => cluster.start({ zones: 1 }, 'required'))
test.after.always(() => cluster.stop())

testTeams(cluster)
testResources(() => cluster.kubernetes)
testMonitoring(() => cluster.kubernetes)
