/** The help fits a screen and is true, and the commands accept the released options. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import type { Command } from 'commander'
import { type Config, createProgram } from '../../../server/main/cli/config.ts'
import { HELP_PAGES } from '../../../server/main/cli/help-pages.ts'
import { tempFolder } from '../../helpers/temp.ts'

const program = createProgram(() => {})
const commands = new Map([program, ...program.commands].map(command => [command.name(), command]))

/** Returns the settings of a command line, or else what the command has printed before it would exit. */
function parse(args: string[]): { config?: Config; output: string } {
  const result: ReturnType<typeof parse> = { output: '' }
  const fresh = createProgram(config => (result.config = config))
  const write = (text: string) => (result.output += text)
  for (const command of [fresh, ...fresh.commands])
    command.exitOverride().configureOutput({ writeOut: write, writeErr: write })
  try {
    fresh.parse(args, { from: 'user' })
  } catch (error) {
    if (result.output === '') throw error
  }
  return result
}

const helpOf = (name: string, flag: string) => parse(name === 'tavola' ? [flag] : [name, flag]).output
const listedIn = (help: string) => help.split('\nExample:')[0]!.match(/(?<=^ {2}--)[\w-]+/gm) ?? []
const tooWide = (text: string) => text.split('\n').filter(line => line.length > 80)
const optionOf = (command: Command | undefined, name: string) => command?.options.find(each => each.name() === name)

test('the help of each command has its usual options and an example in 40 lines of 80 columns', t => {
  t.deepEqual(Object.keys(HELP_PAGES), [...commands.keys()])
  for (const [name, { usual }] of Object.entries(HELP_PAGES)) {
    const help = helpOf(name, '--help')
    t.true(help.trimEnd().split('\n').length <= 40, name)
    t.deepEqual(tooWide(help), [])
    t.deepEqual(listedIn(help), usual)
    t.regex(help, /\nExample:\n {2}.*tavola /)
  }
})

test('--help-all lists each option once, in 80 columns', t => {
  for (const [name, command] of commands) {
    const help = helpOf(name, '--help-all')
    const unlisted = ['help-all', ...(command === program ? ['version'] : [])]
    t.deepEqual(tooWide(help), [])
    t.deepEqual([...listedIn(help), ...unlisted].sort(), command.options.map(option => option.name()).sort())
  }
})

test('each example is a valid command line', t => {
  for (const [name, { example }] of Object.entries(HELP_PAGES))
    for (const line of example.join('\n').replaceAll('\\\n', '').split('\n')) {
      const args = /tavola ([^#>]*)/.exec(line)![1]!.trim().split(/ +/)
      const { config, output } = parse(args)
      t.is(output, '', line)
      t.truthy(config, line)
      if (name !== 'tavola') t.is(args[0], name)
    }
})

test('the help names the required options, and those that have no variable', t => {
  const sentence = (name: string) => helpOf(name, '--help-all').split('\n\n').at(-1)!.replaceAll('\n', ' ')
  t.regex(sentence('server'), /^Each option can also be set/)
  t.regex(sentence('status'), /^Each option except --json and --partitions can/)
  t.regex(sentence('load'), /^Only --api, --api-ca and --region can/)
  t.regex(sentence('copy'), /^No option can/)
  t.deepEqual(
    [...commands.keys()].filter(name => /^Usage: .* --etcd /.test(helpOf(name, '--help'))),
    ['server', 'storage', 'operator', 'drain', 'undrain', 'recover'],
  )
})

test('every released option is accepted in the same form, with its variable', t => {
  const lines = readFileSync(new URL('released-options.txt', import.meta.url), 'utf8').match(/^[^#\n].*/gm)!
  t.true(lines.length > 40)
  for (const [command = '', source, ...options] of lines.map(line => line.split(' ')))
    for (const released of options) {
      const name = released.replace(/[=?]$/, '')
      const option = optionOf(commands.get(command), name)
      const form = option?.required ? '=' : option?.optional ? '?' : ''
      t.is(option && name + form, released, `${command} --${name}`)
      if (source === 'variable') t.is(option?.envVar, `TAVOLA_${name.toUpperCase().replaceAll('-', '_')}`)
    }
})

test('the commands of a cluster share a file, but refuse the flags that they do not need', async t => {
  const file = join(await tempFolder(t), 'cluster.yaml')
  writeFileSync(file, 'etcd: http://etcd:2379\nregion: eu-west-1\nzone: a\nlease-seconds: 3')
  for (const line of [
    'server',
    'operator --api=http://a:1 --log=etcd',
    'sql',
    'drain a',
    'remove-nats a --nats=nats://a:1',
  ])
    t.like(parse([...line.split(' '), '--config', file]), { output: '', config: { prefix: 'tavola' } }, line)
  t.like(parse(['server', '--config', file]).config, { region: 'eu-west-1', zone: 'a', leaseSeconds: 3 })
  t.regex(parse(['--config', file]).output, /says etcd, and there is no such option/)
  t.regex(parse(['sql', '--zone', 'a']).output, /unknown option '--zone'/)
})

test('the help of the kubectl plugin fits a screen, and needs no cluster', t => {
  const plugin = fileURLToPath(new URL('../../../bin/kubectl-tavola', import.meta.url))
  for (const args of [['--help'], ['--help-all'], ['why', '--help'], ['support', '-h']]) {
    const help = execFileSync(plugin, args, { encoding: 'utf8' })
    t.true(help.split('\n').length <= 40)
    t.deepEqual(tooWide(help), [])
    t.regex(help, /\nExample:\n {2}kubectl tavola /)
  }
})
