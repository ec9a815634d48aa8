/** AVA loads this before each test file. It prints the file's time, from which the runner finds the slowest files. */
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { registerCompletionHandler } from 'ava'
import { timeLine } from '../../scripts/suites/results.ts'

registerCompletionHandler(() => console.log(timeLine(relative('.', fileURLToPath(test.meta.file)), process.uptime())))
