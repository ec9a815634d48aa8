import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'

export default {
  extensions: { ts: 'module' },
  files: [
    'test/**/*.test.ts',
    // The package tests install from the registry, so they are the suite `package`.
    ...(process.env.TAVOLA_TEST_PACKAGE ? [] : ['!test/package/**']),
    // These tests are too slow for `npm test`. They are the suites `campaigns` and `console`.
    ...(process.env.TAVOLA_TEST_CAMPAIGNS ? [] : ['!test/campaigns/**']),
    ...(process.env.TAVOLA_TEST_CONSOLE ? [] : ['!test/console/large.test.ts']),
  ],
  // The run fails if no test ends for this long. Single tests take minutes on a busy machine.
  timeout: '5m',
  // Many tests wait for timers or other processes, so one more file than there are cores keeps them busy.
  concurrency: availableParallelism() + 1,
  workerThreads: false,
  // Each test file runs in its own process. The cache lets them share compiled code.
  environmentVariables: { NODE_COMPILE_CACHE: fileURLToPath(new URL('node_modules/.cache/node', import.meta.url)) },
}
