/**
 * The options, chart values, resources and metrics that the manual names exist. test/tour/manual.test.ts runs its
 * examples.
 */
import test from 'ava'
import type { Command } from 'commander'
import { parse, parseAllDocuments } from 'yaml'
import { createProgram } from '../../server/main/cli/config.ts'
import { examplesOf, PAGES, textOf } from '../helpers/manual.ts'

/** These are the members of JSON Schema that say which fields an object has. */
type Schema = {
  $ref?: string
  $defs?: Record<string, Schema>
  properties?: Record<string, Schema>
  items?: Schema
}

const PROGRAM = createProgram(() => {})
const COMMANDS = [PROGRAM, ...PROGRAM.commands]
const EXAMPLES = PAGES.flatMap(examplesOf)
const CHART_SCHEMA: Schema = JSON.parse(textOf('helm/tavola/values.schema.json'))

/** These pages are generated from the code. */
const NOT_CHECKED = /reference\/(alerts|configuration)\.md$/
const WRITTEN_PAGES = PAGES.filter(page => !NOT_CHECKED.test(page))

/** The manual's sentences also name these options of other programs. */
const OTHER_FLAGS = {
  aws: ['--cli-read-timeout', '--endpoint-url', '--index-name'],
  benchmarks: ['--items', '--tables'],
  cosign: ['--certificate-identity', '--certificate-oidc-issuer'],
  docker: ['--platform'],
  etcd: [
    ...['--auto-compaction-mode', '--election-timeout', '--experimental-initial-corrupt-check'],
    ...['--feature-gates', '--heartbeat-interval', '--max-request-bytes'],
    ...['--max-txn-ops', '--quota-backend-bytes'],
  ],
  helm: [
    ...['--force-conflicts', '--kube-version', '--no-hooks', '--reset-then-reuse-values', '--reuse-values'],
    '--take-ownership',
  ],
  kubectl: ['--cascade'],
}

const flagsOf = (command: Command) => command.options.flatMap(({ long }) => long ?? [])
const matchesIn = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(match => match[1]!)

/** Returns the lines of a page's shell examples without comments, and the code within its sentences. */
function commandLinesOf(page: string): string[] {
  const shell = examplesOf(page).filter(({ language }) => language === 'sh')
  const lines = shell.flatMap(({ code }) => code.replaceAll('\\\n', '').replaceAll(/ # .*/g, '').split('\n'))
  return [...lines, ...spansOf(page)]
}

function spansOf(page: string): string[] {
  return matchesIn(textOf(page).replaceAll(/^ *```.*?^ *```/gms, ''), /`([^`]+)`/g)
}

/** Returns the paths of the fields of `value` that the schema lacks. An object without listed fields takes any. */
function unknownFields(value: unknown, given: Schema, path = ''): string[] {
  const schema = given.$ref ? CHART_SCHEMA.$defs![given.$ref.split('/').at(-1)!]! : given
  const { properties, items } = schema
  if (Array.isArray(value)) return items ? value.flatMap(item => unknownFields(item, items, path)) : []
  if (typeof value !== 'object' || value === null || !properties) return []
  return Object.entries(value).flatMap(([name, field]) =>
    properties[name] ? unknownFields(field, properties[name], `${path}${name}.`) : `${path}${name}`,
  )
}

test('every tavola command has the options that it is given', t => {
  const calls = WRITTEN_PAGES.flatMap(page =>
    commandLinesOf(page)
      .flatMap(line => matchesIn(line, /(?:^|[;|&] )(?:tavola|npm start --) ([^;|&>]*)/g))
      .map(words => ({ page, words: words.split(/\s+/) })),
  )
  const unknown = calls.flatMap(({ page, words }) => {
    const command = words[0]!.startsWith('-') ? PROGRAM : PROGRAM.commands.find(each => each.name() === words[0])
    if (!command) return `${page}: tavola ${words[0]}`
    const flags = words.filter(word => word.startsWith('--')).map(word => word.split('=')[0]!)
    return flags.filter(flag => !flagsOf(command).includes(flag)).map(flag => `${page}: ${command.name()} ${flag}`)
  })
  t.true(calls.length > 80)
  t.deepEqual(unknown, [])
})

test('every option that a sentence names exists', t => {
  const known = [...COMMANDS.flatMap(flagsOf), ...Object.values(OTHER_FLAGS).flat()]
  const unknown = WRITTEN_PAGES.flatMap(page =>
    spansOf(page)
      .flatMap(span => matchesIn(span, /^(--[a-z-]*[a-z0-9])(?:[ =]|$)/g))
      .filter(flag => !known.includes(flag))
      .map(flag => `${page}: ${flag}`),
  )
  t.deepEqual(unknown, [])
})

test('every variable belongs to an option', t => {
  const known = COMMANDS.flatMap(({ options }) => options.map(({ envVar }) => envVar))
  const named = WRITTEN_PAGES.flatMap(page => matchesIn(textOf(page), /\b(TAVOLA_[A-Z_]+)/g))
  t.true(named.length > 10)
  t.deepEqual(
    named.filter(name => !known.includes(name)),
    [],
  )
})

test('every chart value exists', t => {
  const isChartKey = (path: string) => Object.hasOwn(CHART_SCHEMA.properties!, path.split('.')[0]!)
  const nested = (path: string) => path.split('.').reduceRight<unknown>((value, name) => ({ [name]: value }), 0)
  const values = WRITTEN_PAGES.flatMap(page => {
    const set = commandLinesOf(page)
      .filter(line => line.startsWith('helm '))
      .flatMap(line => matchesIn(line, /--set ([\w.]+)=/g))
    // A Table has a field `storage` too, and some names are those of files.
    const named = spansOf(page)
      .flatMap(span => matchesIn(span, /^(\w+\.[\w.]+)(?:=|$)/g))
      .filter(path => isChartKey(path) && !/^storage\.|\.(crt|key|yaml)$/.test(path))
    const files = examplesOf(page).filter(
      ({ language, code }) => language === 'yaml' && isChartKey(code.split(':')[0]!),
    )
    return [...[...set, ...named].map(nested), ...files.map(({ code }) => parse(code))].map(value => ({ page, value }))
  })
  t.true(values.length > 50)
  t.deepEqual(
    values.flatMap(({ page, value }) => unknownFields(value, CHART_SCHEMA).map(path => `${page}: ${path}`)),
    [],
  )
})

test('every example of a resource has only fields of its definition', t => {
  const resources = EXAMPLES.filter(({ language }) => language === 'yaml')
    .flatMap(({ code }) => parseAllDocuments(code).map(document => document.toJS()))
    .filter(document => 'spec' in document)
  t.true(resources.length > 8)
  // A fragment without a kind belongs to a Table.
  for (const { kind = 'Table', spec } of resources) {
    const [version] = parse(textOf(`crds/${kind.toLowerCase()}.yaml`), { merge: true }).spec.versions
    t.deepEqual(unknownFields(spec, version.schema.openAPIV3Schema.properties.spec), [], kind)
  }
})

test('every metric and alert exists', t => {
  const metrics = matchesIn(textOf('docs/reference/metrics.md'), /^\| `(tavola_\w+)`/gm)
  const alerts = matchesIn(textOf('helm/tavola/rules/tavola.yaml'), /alert: (\w+)/g)
  const named = WRITTEN_PAGES.flatMap(page => matchesIn(textOf(page), /\b(tavola_\w+|Tavola[A-Z]\w+)/g))
  // The last name is the ID of a policy's statement.
  const known = [...metrics, ...alerts, 'TavolaCopyDeniesWrites', 'TavolaOperator']
  t.deepEqual(
    named.filter(name => !known.includes(name)),
    [],
  )
})

test('the README states what the chart requests', t => {
  const { storage, server, operator, etcd, nats } = parse(textOf('helm/tavola/values.yaml'))
  const parts = [
    storage,
    { ...server, replicas: server.autoscaling.minReplicas },
    operator,
    { ...etcd, replicas: 3 },
    nats,
  ]
  const total = (amountOf: (part: (typeof parts)[number]) => number) =>
    parts.reduce((sum, part) => sum + part.replicas * amountOf(part), 0)
  const gibibytes = (text = '0Gi') => Number.parseInt(text, 10) / (text.endsWith('Mi') ? 1024 : 1)
  const cpus = total(({ resources }) => Number.parseInt(resources.requests.cpu, 10)) / 1000
  const sidecar = /requests: .*memory: (\w+)/.exec(textOf('helm/tavola/templates/nats/_sidecars.tpl'))![1]
  const containers = total(({ resources }) => gibibytes(resources.requests.memory))
  const memory = Number((containers + nats.replicas * gibibytes(sidecar)).toFixed(1))
  const volumes = total(({ size }) => gibibytes(size))
  const sentence = `${total(() => 1)} pods, which request ${cpus} CPUs, ${memory} GiB of memory and ${volumes} GiB of volumes`
  t.true(textOf('README.md').includes(sentence), sentence)
})
