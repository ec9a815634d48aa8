/** Runs Tavola with short intervals for TTL sweeps, splits and merges. */
import { silent } from '../../../server/base/logger.ts'
import { readConfig } from '../../../server/main/cli/config.ts'
import { startNode } from '../../../server/main/embedded.ts'

const config = readConfig(process.argv)
if (config.role !== 'embedded') throw new Error('the campaign runs one process')
const { endpoint } = await startNode({ ...config, logger: silent, sweepMs: 100, growthMs: 700, idleMs: 3000 })
console.log(`serves on ${endpoint}`)
