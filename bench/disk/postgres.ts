/** Runs Debian's PostgreSQL with its default settings, and drives it with pgbench. */

import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { type Launched, launch } from '../../scripts/process.ts'
import { drop, makeFolder } from '../process.ts'
import type { Contestant, Database, Request, Sample, StopTraffic, TicketRequest, Traffic } from './contestant.ts'
import {
  type Dataset,
  HOT_ITEMS,
  hotStride,
  itemsOf,
  itemText,
  KEY_PREFIX,
  NEW_KEYS,
  QUERY_ITEMS,
  TABLE,
} from './dataset.ts'
import { ASSIGNEES, anyAssignee, TICKET_TABLE, TICKETS } from './tickets.ts'

/** `succeeds` rejects with the output if the program fails. */
type Program = Launched & { succeeds: Promise<void> }

const VERSIONS = '/usr/lib/postgresql'
const USER = 'postgres'
/** The server accepts connections without a password, so it listens on loopback only. */
const SETTINGS = ['listen_addresses=127.0.0.1', 'unix_socket_directories=', 'synchronous_commit=on']
/** This only bounds a pgbench that is never stopped. */
const LONGEST_SECONDS = 7200

export const POSTGRES = postgres(0)

export function postgres(standbys: number): Contestant {
  return {
    name: 'postgres',
    copies: 1 + standbys,
    hasJobs: false,
    async start(folder, dataset) {
      const { address, pids, stop } = await startServers(folder, standbys)
      return {
        pids,
        fill: () => fill(address, dataset),
        fillTickets: () => fillTickets(address),
        readHotItems: () => readHotItems(address, dataset),
        offer: traffic => offer(address, dataset, traffic),
        stop,
      }
    },
  }
}

/** `port` and `address` are those of the primary, whose process comes first. */
export type Servers = Pick<Database, 'pids' | 'stop'> & { port: number; address: string }

/** With standbys, a commit waits until one of them has synced it. They need an empty folder. */
export async function startServers(folder: string, standbys: number): Promise<Servers> {
  const data = join(folder, 'postgres')
  if (!existsSync(data))
    await startProgram('initdb', ['--auth=trust', '--locale=C', '--encoding=UTF8', '--no-sync', own(data)], USER)
      .succeeds
  const primary = await serve(data, standbys > 0 ? ['synchronous_standby_names=ANY 1 (*)'] : [])
  const { port, address } = primary
  const servers = [primary]
  for (let i = 1; i <= standbys; i++) {
    const copy = own(`${data}-${i}`)
    await startProgram('pg_basebackup', ['-R', '--checkpoint=fast', '-D', copy, '-d', address], USER).succeeds
    servers.push(await serve(copy, []))
  }
  return {
    port,
    address,
    pids: () => servers.map(({ child }) => child.pid!),
    async stop() {
      for (const { child, succeeds } of servers) {
        // This is the fast shutdown, which ends with a checkpoint.
        child.kill('SIGINT')
        await succeeds
      }
    },
  }
}

/** Creates a folder that belongs to PostgreSQL's user, and returns its path. */
function own(path: string): string {
  execFileSync('install', ['-d', '-m700', `-o${USER}`, path])
  return path
}

async function serve(data: string, more: string[]): Promise<Program & { port: number; address: string }> {
  const port = await freePorts(1)
  const settings = [...SETTINGS, ...more].map(setting => `-c${setting}`)
  const server = startProgram('postgres', ['-D', data, `-p${port}`, ...settings], USER)
  await server.prints(/database system is ready to accept/)
  return { ...server, port, address: `host=127.0.0.1 port=${port} user=${USER} dbname=postgres` }
}

/** Returns the newest installed major version, which the benchmarks run. */
export function postgresVersion(): string {
  if (!existsSync(VERSIONS)) throw new Error('PostgreSQL is missing: apt install postgresql')
  return String(Math.max(...readdirSync(VERSIONS).map(Number)))
}

/** Starts one of PostgreSQL's programs. It gets SIGQUIT if the benchmark ends first. */
function startProgram(name: string, words: string[], user?: string): Program {
  const program = join(VERSIONS, postgresVersion(), 'bin', name)
  const identity = user ? [`--reuid=${user}`, `--regid=${user}`, '--clear-groups'] : []
  const launched = launch(['setpriv', ...identity, `--pdeathsig=${user ? 'QUIT' : 'KILL'}`, program, ...words], {
    cwd: '/',
    env: { PATH: process.env.PATH, LC_ALL: 'C' },
    stdio: ['pipe', 'ignore', 'pipe'],
    keptCharacters: 4000,
    endsItself: true,
  })
  const succeeds = launched.exit.then(({ code }) => {
    if (code !== 0) throw new Error(`${name} failed\n${launched.stderr()}`)
  })
  return { ...launched, succeeds }
}

function psql(address: string, statements: string[]): Program {
  return startProgram('psql', ['-Xq', '-vON_ERROR_STOP=1', ...statements.map(statement => `-c${statement}`), address])
}

/** The index exists from the start, as it does in Tavola. Freezing keeps later reads from writing hint bits. */
async function fill(address: string, dataset: Dataset): Promise<void> {
  const { child, succeeds } = psql(address, [
    `CREATE TABLE ${TABLE} (pk text, sk integer, item text NOT NULL, PRIMARY KEY (pk, sk))`,
    `COPY ${TABLE} FROM STDIN`,
    `VACUUM (FREEZE, ANALYZE) ${TABLE}`,
  ])
  await Promise.all([succeeds, pipeline(linesOf(dataset), child.stdin!)])
}

function* linesOf(dataset: Dataset): Generator<string> {
  for (const { pk, sk, text } of itemsOf(dataset)) yield `${pk}\t${sk}\t${text}\n`
}

/** A trigger keeps the old and the new image of each change, as a stream does. `PLAIN` avoids compressing them. */
async function fillTickets(address: string): Promise<void> {
  const columns = 'pk text, sk integer, assignee integer, revision integer, item text NOT NULL'
  const record = 'INSERT INTO changes (before, after) VALUES (OLD, NEW)'
  const { child, succeeds } = psql(address, [
    `CREATE TABLE ${TICKET_TABLE} (${columns}, PRIMARY KEY (pk, sk))`,
    `CREATE INDEX ON ${TICKET_TABLE} (assignee, pk, sk)`,
    `CREATE TABLE changes (id bigserial PRIMARY KEY, before ${TICKET_TABLE}, after ${TICKET_TABLE})`,
    'ALTER TABLE changes ALTER before SET STORAGE PLAIN, ALTER after SET STORAGE PLAIN',
    `CREATE FUNCTION keep_change() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ${record}; RETURN NULL; END'`,
    `CREATE TRIGGER stream AFTER INSERT OR UPDATE ON ${TICKET_TABLE} FOR EACH ROW EXECUTE FUNCTION keep_change()`,
    `COPY ${TICKET_TABLE} FROM STDIN`,
    `VACUUM (FREEZE, ANALYZE) ${TICKET_TABLE}`,
  ])
  const lines = Array.from(itemsOf(TICKETS), ({ pk, sk, text }) => `${pk}\t${sk}\t${anyAssignee()}\t1\t${text}\n`)
  await Promise.all([succeeds, pipeline(lines, child.stdin!)])
}

function readHotItems(address: string, dataset: Dataset): Promise<void> {
  const { perKey } = dataset
  const indexes = `generate_series(0, ${(HOT_ITEMS - 1) * hotStride(dataset)}, ${hotStride(dataset)}) AS i`
  const item = `SELECT item FROM ${TABLE} WHERE pk = '${KEY_PREFIX}' || i / ${perKey} AND sk = i % ${perKey}`
  return psql(address, [`SELECT (${item}) FROM ${indexes}`]).succeeds
}

/** Returns the pgbench script of a request. `\gset` fails unless there is exactly one row. */
function scriptOf(request: Request, dataset: Dataset): string {
  const { items, perKey } = dataset
  const pk = `'${KEY_PREFIX}' || :collection`
  const place = (index: string) => `\\set i ${index}\n\\set collection :i / ${perKey}\n\\set sk :i % ${perKey}\n`
  const anyPlace = place(`random(0, ${items - 1})`)
  const select = `SELECT item FROM ${TABLE} WHERE pk = ${pk}`
  const put = `INSERT INTO ${TABLE} VALUES (${pk}, :sk, :item) ON CONFLICT (pk, sk) DO UPDATE SET item = excluded.item;`
  switch (request) {
    case 'GetItem':
    case 'consistent GetItem':
      return `${anyPlace}${select} AND sk = :sk \\gset`
    case 'hot GetItem':
      return `${place(`random(0, ${HOT_ITEMS - 1}) * ${hotStride(dataset)}`)}${select} AND sk = :sk \\gset`
    case 'Query':
      if (perKey === QUERY_ITEMS) return `${anyPlace}${select} ORDER BY sk;`
      return `${anyPlace}\\set sk random(0, ${perKey - QUERY_ITEMS})\n${select} AND sk >= :sk ORDER BY sk LIMIT ${QUERY_ITEMS};`
    case 'PutItem':
      return `${anyPlace}${put}`
    case 'new PutItem':
      return `${anyPlace}\\set sk ${perKey} + random(0, ${NEW_KEYS})\n${put}`
    case 'read ticket':
    case 'list tickets':
    case 'open ticket':
    case 'assign ticket':
    case 'assign two tickets':
      return ticketScriptOf(request)
    default:
      throw new Error(`PostgreSQL has no script for ${request}`)
  }
}

/** A transaction is sent in one round trip, as it is to Tavola. */
function ticketScriptOf(request: TicketRequest): string {
  const { items, perKey } = TICKETS
  const collections = items / perKey
  const choose = (suffix: string, from: number, to: number) => [
    `\\set collection${suffix} random(${from}, ${to - 1})`,
    `\\set sk${suffix} random(0, ${perKey - 1})`,
    `\\set assignee${suffix} random(0, ${ASSIGNEES - 1})`,
  ]
  const key = (suffix: string) => `pk = '${KEY_PREFIX}' || :collection${suffix} AND sk = :sk${suffix}`
  const assign = (suffix: string) =>
    `UPDATE ${TICKET_TABLE} SET assignee = :assignee${suffix}, revision = revision + 1 WHERE ${key(suffix)} AND revision >= 1;`
  const any = choose('', 0, collections)
  const scripts: Record<TicketRequest, string[]> = {
    'read ticket': [...any, `SELECT * FROM ${TICKET_TABLE} WHERE ${key('')} \\gset found_`],
    'list tickets': [
      ...any,
      `SELECT assignee, pk, sk FROM ${TICKET_TABLE} WHERE assignee = :assignee ORDER BY pk, sk LIMIT ${QUERY_ITEMS};`,
    ],
    'open ticket': [
      ...any,
      `\\set sk ${perKey} + random(0, ${NEW_KEYS})`,
      `INSERT INTO ${TICKET_TABLE} VALUES ('${KEY_PREFIX}' || :collection, :sk, :assignee, 1, :item) ON CONFLICT DO NOTHING;`,
    ],
    'assign ticket': [...any, assign('')],
    'assign two tickets': [
      ...choose('1', 0, collections / 2),
      ...choose('2', collections / 2, collections),
      ...['\\startpipeline', 'BEGIN;', assign('1'), assign('2'), 'COMMIT;', '\\endpipeline'],
    ],
  }
  return scripts[request].join('\n')
}

async function offer(address: string, dataset: Dataset, { mix, connections, rate }: Traffic): Promise<StopTraffic> {
  const folder = await makeFolder()
  const requests = Object.keys(mix) as Request[]
  const scripts = requests.map((request, i) => {
    writeFileSync(join(folder, `${i}.sql`), `${scriptOf(request, dataset)}\n`)
    return `--file=${join(folder, `${i}.sql`)}@${mix[request]}`
  })
  const pgbench = startProgram('pgbench', [
    ...['--no-vacuum', '--protocol=prepared', `--client=${connections}`, `--time=${LONGEST_SECONDS}`, '--progress=1'],
    ...['--log', `--log-prefix=${join(folder, 'log')}`, `--define=item=${itemText(dataset, 0, 0, 0)}`],
    ...(rate === undefined ? [] : [`--rate=${rate}`]),
    ...scripts,
    address,
  ])
  await pgbench.prints(/progress:/)
  return async () => {
    // This is the signal of pgbench's own timer, so it finishes its requests and its log.
    pgbench.child.kill('SIGALRM')
    await pgbench.succeeds
    const log = readFileSync(join(folder, `log.${pgbench.child.pid}`), 'utf8')
    await drop(folder)
    return samplesOf(log, requests)
  }
}

/**
 * A line of pgbench's log has the client, a counter, the latency in microseconds, the script, and the time of the
 * answer in seconds and microseconds. With a rate, the latency counts from the scheduled time.
 */
export function samplesOf(log: string, requests: Request[]): Sample[] {
  return (log.match(/.+/g) ?? []).map(line => {
    const [, , latency, script, seconds, microseconds] = line.split(' ').map(Number)
    const ms = latency! / 1000
    return { request: requests[script!]!, due: seconds! * 1000 + microseconds! / 1000 - ms, ms }
  })
}
