/** Enforces the structure of the code: import directions, one folder per library, purity and file size. */
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { LIBRARIES } from '../../server/gateway/http/console-sources.ts'

const server = fileURLToPath(new URL('../../server', import.meta.url))
const operator = fileURLToPath(new URL('../../operator', import.meta.url))

/**
 * A part may import only itself and those in earlier rows. Parts in one row may not import each other. A service that
 * is not listed is in the row of `services/*`.
 */
const LAYERS = [
  ['base'],
  ...['model', 'item-files', 'codec', 'expression', 'partiql', 'capacity', 'policy'].map(name => [`data/${name}`]),
  ...['etcd', 'nats', 'metadata', 'log', 'objects', 'encryption'].map(name => [`ports/${name}`]),
  ...['store', 'partition', 'detached', 'vectors', 'replica'].map(name => [`engine/${name}`]),
  ['cluster/state'],
  ['cluster/jobs', 'cluster/consumers'],
  ['cluster/router', 'cluster/controller', 'cluster/storage-node'],
  ['cluster/rpc'],
  ['cluster/recovery'],
  ['telemetry'],
  ['gateway'],
  ['services/dynamodb'],
  ['services/streams', 'services/usage'],
  ['services/*'],
  ['services/global-tables'],
  ['tools'],
  ['migrations'],
  ['main'],
]

/** These folders use no I/O, clock or randomness. */
const PURE = ['data', 'gateway/signing', 'gateway/shape', 'engine/partition', 'services/streams/port/core']
const IMPURE_IMPORTS = /^node:(fs|net|http|https|child_process|worker_threads|timers|dns|os|sqlite)/
const IMPURE_CALLS =
  /\b(Date\.now|new Date\(\)|performance\.now|Math\.random|randomUUID|randomBytes|setTimeout|setInterval|setImmediate|process\.)/

/** Each library may be imported only in these folders. */
const HOMES: Record<string, string[]> = {
  koa: ['gateway'],
  negotiator: ['gateway'],
  '@exodus/bytes/encoding-browser.js': ['data/item-files'],
  '@nats-io/transport-node': ['ports/log', 'ports/nats', 'services/streams/publish/nats', 'services/triggers/call'],
  '@nats-io/jetstream': ['ports/log', 'ports/nats', 'services/streams/publish/nats', 'services/triggers/call'],
  etcd3: ['ports/etcd', 'ports/log', 'ports/metadata'],
  cockatiel: ['ports/etcd'],
  commander: ['main/cli'],
  pino: ['main/cli'],
  yaml: ['base'],
  jose: ['services/sts'],
  '@harperfast/rocksdb-js': ['engine/store/engines/rocksdb'],
  'sodium-native': ['ports/encryption'],
  'sorted-btree': ['engine/store/keyspace'],
  'node:sqlite': ['migrations/sqlite', 'services/backup/snapshots', 'ports/metadata', 'tools/transfer'],
  '@aws-sdk/client-s3': ['ports/objects'],
  'ion-js': ['services/backup'],
  '@aws-sdk/client-kms': ['ports/encryption'],
  '@aws-sdk/core': ['tools/transfer'],
  '@aws-sdk/credential-provider-ini': ['tools/transfer'],
  '@aws-sdk/credential-provider-node': ['tools/transfer'],
  'prom-client': ['telemetry'],
  '@opentelemetry/api': ['telemetry'],
  '@opentelemetry/sdk-node': ['telemetry'],
}

/** Adapters are chosen by the composition root. Migrations also read what they have stored. */
const ADAPTERS = [
  ...['local', 'memory.ts', 'etcd', 'jetstream'].map(name => `ports/log/${name}`),
  ...['local', 'etcd'].map(name => `ports/metadata/${name}`),
  ...['folder.ts', 'memory.ts', 's3', 'cloud'].map(name => `ports/objects/${name}`),
  'ports/encryption/providers',
  'engine/store/engines/rocksdb',
  'engine/store/engines/memory.ts',
  'services/streams/publish/nats',
]

const MAX_LINES = 500

type Source = { file: string; folder: string; text: string; imports: string[] }

const sources = sourcesIn(server)
const operatorSources = sourcesIn(operator)
const consoleSources = sourcesIn(fileURLToPath(new URL('../../console', import.meta.url)))

function sourcesIn(home: string): Source[] {
  return globSync('**/*', { cwd: home, withFileTypes: true, exclude: ({ name }) => name === 'node_modules' })
    .filter(entry => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map(entry => {
      const path = join(entry.parentPath, entry.name)
      const file = relative(home, path)
      const text = readFileSync(path, 'utf8')
      const imports = [
        ...text.matchAll(/^(?:import|export)\b[^;'"]*?\bfrom '([^']+)'|^import '([^']+)'|\bimport\('([^']+)'\)/gm),
      ].map(match => match[1] ?? match[2] ?? match[3]!)
      return { file, folder: folderOf(file), text, imports }
    })
}

function folderOf(file: string): string {
  return file.includes(sep) ? file.split(sep)[0]! : '.'
}

const isIn = (file: string, path: string) => file === path || file.startsWith(`${path}/`)

function partOf(file: string): string {
  return LAYERS.flat().find(part => isIn(file, part)) ?? file.split('/', 2).join('/')
}

function rankOf(file: string): number {
  const rank = LAYERS.findIndex(layer => layer.includes(partOf(file)))
  return rank < 0 && isIn(file, 'services') ? LAYERS.findIndex(layer => layer.includes('services/*')) : rank
}

function targetOf(source: Source, specifier: string): string {
  return relative(server, join(server, dirname(source.file), specifier))
}

test('every folder is assigned to a layer', t => {
  t.deepEqual(
    sources.map(({ file }) => file).filter(file => rankOf(file) < 0),
    [],
  )
})

test('a folder imports only those before it', t => {
  const wrong = sources.flatMap(source =>
    source.imports
      .filter(specifier => specifier.startsWith('.'))
      .map(specifier => targetOf(source, specifier))
      .filter(target => partOf(target) !== partOf(source.file) && rankOf(target) >= rankOf(source.file))
      .map(target => `${source.file} -> ${target}`),
  )
  t.deepEqual(wrong, [])
})

function circlesIn(all: Source[]): string[] {
  const byFile = new Map(all.map(source => [source.file, source]))
  const done = new Set<string>()
  const circles: string[] = []
  function visit(source: Source, path: string[]): void {
    if (path.includes(source.file)) circles.push([...path.slice(path.indexOf(source.file)), source.file].join(' -> '))
    if (done.has(source.file)) return
    done.add(source.file)
    for (const target of source.imports.flatMap(specifier => byFile.get(targetOf(source, specifier)) ?? []))
      visit(target, [...path, source.file])
  }
  for (const source of all) visit(source, [])
  return circles
}

test('no file imports itself through others, not even for a type', t => {
  t.deepEqual(circlesIn(sources), [])
  t.deepEqual(circlesIn(operatorSources), [])
  t.deepEqual(circlesIn(consoleSources), [])
})

/** Returns the imports within `home` that lead to a later folder of `order`, and the files of unlisted folders. */
function againstOrder(all: Source[], home: string, order: string[]): string[] {
  const isInside = (file: string) => !relative(home, file).startsWith('..')
  const rank = (file: string) => order.indexOf(dirname(relative(home, file)))
  return all
    .filter(({ file }) => isInside(file))
    .flatMap(source => {
      if (rank(source.file) < 0) return [`${source.file} is in no listed folder`]
      return source.imports
        .filter(specifier => specifier.startsWith('.'))
        .map(specifier => targetOf(source, specifier))
        .filter(target => isInside(target) && rank(target) > rank(source.file))
        .map(target => `${source.file} -> ${target}`)
    })
}

const STORAGE_NODE_FOLDERS = [
  ...['stores', 'peers', 'copies', 'detached', 'opening', 'leadership', 'hosting'],
  ...['calls', 'jobs', 'scrub', 'tasks', 'space', '.'],
]

test('a folder of the storage node imports only those before it', t => {
  t.deepEqual(againstOrder(sources, 'cluster/storage-node', STORAGE_NODE_FOLDERS), [])
})

const CONSOLE_FOLDERS = [
  ...['model', 'api', 'ui/code', 'ui'],
  ...['items/search', 'items/grid', 'items', 'backups', 'table/revert', 'table', 'cluster'].map(
    name => `pages/${name}`,
  ),
  ...['pages', '.'],
]

test('a folder of the console imports only those before it', t => {
  t.deepEqual(againstOrder(consoleSources, '.', CONSOLE_FOLDERS), [])
})

test('adapters are imported by the composition root alone', t => {
  const wrong = sources.flatMap(source =>
    source.imports
      .filter(specifier => specifier.startsWith('.'))
      .map(specifier => targetOf(source, specifier))
      .filter(target => ADAPTERS.some(adapter => target.startsWith(adapter) && !source.file.startsWith(adapter)))
      .filter(() => source.folder !== 'main' && source.folder !== 'migrations')
      .map(target => `${source.file} -> ${target}`),
  )
  t.deepEqual(wrong, [])
})

test('libraries are imported only in their folders', t => {
  const wrong = sources.flatMap(source =>
    source.imports
      .filter(specifier => Object.hasOwn(HOMES, specifier) && !HOMES[specifier]!.some(home => isIn(source.file, home)))
      .map(specifier => `${source.file} -> ${specifier}`),
  )
  t.deepEqual(wrong, [])
})

test('pure folders use no I/O, clock or randomness', t => {
  const wrong = sources
    .filter(source => PURE.some(folder => isIn(source.file, folder)))
    .filter(
      source => source.imports.some(specifier => IMPURE_IMPORTS.test(specifier)) || IMPURE_CALLS.test(source.text),
    )
    .map(source => source.file)
  t.deepEqual(wrong, [])
})

test('item-files and what it imports use nothing that a browser lacks', t => {
  const reached = new Set(sources.filter(({ file }) => isIn(file, 'data/item-files')))
  for (const source of reached)
    for (const target of source.imports.map(specifier => targetOf(source, specifier)))
      reached.add(sources.find(({ file }) => file === target) ?? source)
  const wrong = [...reached].filter(
    ({ imports, text }) =>
      imports.some(name => !name.startsWith('.') && !LIBRARIES.includes(name)) ||
      /(?<!Reflect\.get\(globalThis, '|type !== ')\bBuffer\b/.test(text),
  )
  t.deepEqual(
    wrong.map(({ file }) => file),
    [],
  )
})

test('the environment is read in one place', t => {
  // Setting a variable for a library reads nothing. Node itself reads those of proxies, in every thread.
  const readers = sources
    .filter(source => /\bprocess\.(env|argv)\b(?!\.\w+ = )/.test(source.text))
    .map(source => source.file)
  t.deepEqual(
    readers.filter(file => file !== join('main', 'cli', 'config.ts') && file !== join('base', 'network', 'proxy.ts')),
    [],
  )
})

/** The layers of the operator. It may import the server, and only the command line imports it. */
const OPERATOR_LAYERS = ['queue', 'kube', 'resources', 'specs', 'dataplane', 'reconcilers', 'migrations', '.']
const OPERATOR_HOMES: Record<string, string> = {
  '@kubernetes/client-node': 'kube',
  croner: 'specs',
  '@peculiar/x509': 'migrations',
}

test('the operator follows its own layers and library folders', t => {
  const wrong = operatorSources.flatMap(({ file, folder, imports }) =>
    imports
      .filter(specifier => {
        if (!specifier.startsWith('.')) return folder !== (OPERATOR_HOMES[specifier] ?? folder)
        const target = folderOf(relative(operator, join(operator, dirname(file), specifier)))
        if (target === '..' || target === folder) return false
        return OPERATOR_LAYERS.indexOf(target) >= OPERATOR_LAYERS.indexOf(folder)
      })
      .map(specifier => `${file} -> ${specifier}`),
  )
  t.deepEqual(wrong, [])
  t.deepEqual([...new Set(operatorSources.map(({ folder }) => folder))].sort(), [...OPERATOR_LAYERS].sort())
})

test('specs are pure', t => {
  const wrong = operatorSources
    .filter(({ folder }) => folder === 'specs' || folder === 'resources')
    .filter(({ imports, text }) => imports.some(name => IMPURE_IMPORTS.test(name)) || IMPURE_CALLS.test(text))
    .map(({ file }) => file)
  t.deepEqual(wrong, [])
})

test('only the command knows the operator', t => {
  const knowing = sources.filter(({ imports }) => imports.some(name => name.includes('/operator/')))
  t.deepEqual(
    knowing.map(({ file }) => file),
    [join('main', 'cli', 'command.ts')],
  )
})

test('the operator does not import the composition root, which starts it', t => {
  const wrong = operatorSources.filter(({ imports }) => imports.some(name => name.includes('/server/main/')))
  t.deepEqual(
    wrong.map(({ file }) => file),
    [],
  )
})

test('items are parsed with parseJson, because JSON.parse can alter attribute names', t => {
  const wrong = sources.filter(({ text }) => /JSON\.parse\(.*\) as Item\b/.test(text)).map(({ file }) => file)
  t.deepEqual(wrong, [])
})

test('files stay small, also those of tests and tools', t => {
  const others = ['test', 'bench', 'scripts', 'stores'].flatMap(folder => sourcesIn(join(server, '..', folder)))
  const long = [...sources, ...operatorSources, ...consoleSources, ...others]
    .filter(source => source.text.trimEnd().split('\n').length > MAX_LINES)
    .map(source => source.file)
  t.deepEqual(long, [])
})
