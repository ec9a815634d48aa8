/** Runs one benchmark, campaign or suite, or lists them. Usage: run.ts bench|campaign|suite [NAME|--list] [OPTIONS] */
import { writeSync } from 'node:fs'
import { BENCHMARKS } from './benchmarks.ts'
import { CAMPAIGNS } from './campaigns.ts'
import { type Choices, listOf } from './choice.ts'
import { SUITES } from './suites.ts'

const SCRIPTS: Record<string, Choices> = { bench: BENCHMARKS, campaign: CAMPAIGNS, suite: SUITES }

const [script = '', ...words] = process.argv.slice(2)
const choices = SCRIPTS[script]
if (!choices) throw new Error(`Usage: run.ts ${Object.keys(SCRIPTS).join('|')} NAME`)

const wantsList = ['--list', '--help', '-h'].includes(words[0] ?? '')
if (script === 'bench' && !wantsList && (words[0]?.startsWith('-') ?? true)) {
  writeSync(2, 'This is the benchmark "compare". `npm run bench -- --list` shows the others.\n')
  words.unshift('compare')
}

const [name, ...options] = words
if (wantsList) console.log(listOf(script, choices))
else if (name === undefined || !Object.hasOwn(choices, name)) {
  console.error(`${name === undefined ? 'A name is missing.' : `"${name}" is unknown.`} ${listOf(script, choices)}`)
  process.exitCode = 2
} else {
  // The command replaces this process, so that it receives the signals and sets the exit code.
  process.execve!('/bin/sh', ['sh', '-c', `${choices[name]![0]} "$@"`, name, ...options], process.env)
}
