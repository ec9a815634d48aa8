/** Backs up a large table on pods at their limits. Run it with `npm run suite -- limits-backup`. */
import { testBackup, testGrowth, testInstallation, testScan } from './limits.ts'

testInstallation()
testGrowth()
testBackup()
testScan()
