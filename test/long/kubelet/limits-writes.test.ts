/** Floods pods at their limits, and runs a bulk put on a large table. Run it with `npm run suite -- limits-writes`. */
import { testBulkPut, testFloods, testGrowth, testInstallation, testScan } from './limits.ts'

testInstallation()
testFloods()
testGrowth()
testBulkPut()
testScan()
