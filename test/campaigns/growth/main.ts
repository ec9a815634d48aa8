/** Runs Tavola with a short interval between checks for splits and merges. */
import { silent } from '../../../server/base/logger.ts'
import { readConfig } from '../../../server/main/cli/config.ts'
import { startNode } from '../../../server/main/embedded.ts'

const config = readConfig(process.argv)
if (config.role !== 'embedded') throw new Error('the campaign runs one process')
const { endpoint } = await startNode({ ...config, logger: silent, growthMs: 200, idleMs: 1000 })
console.log(`serves on ${endpoint}`)
