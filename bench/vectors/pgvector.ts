/** Loads and searches PostgreSQL with pgvector. The queries are stored in a table, which spares it their parsing. */
import { execFileSync } from 'node:child_process'
import { chownSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { waitFor } from '../../scripts/harness/wait.ts'
import { launch } from '../../scripts/process.ts'
import { drop, freePort, makeFolder } from '../process.ts'
import { CHECKED, type Dataset, type Neighbours, TOP_K } from './dataset.ts'
import { type Timing, timingOf } from './tavola.ts'

/** The table and its index fit into the shared buffers. The server has no password, so it listens on loopback only. */
const SETTINGS = [
  'listen_addresses=127.0.0.1',
  'unix_socket_directories=',
  'shared_buffers=2GB',
  'maintenance_work_mem=1GB',
  'max_parallel_maintenance_workers=0',
  'max_wal_size=4GB',
]
/** PostgreSQL refuses to run as root. */
const USER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined

/** `width` is `hnsw.ef_search`, and `part` the filter's limit. */
export type Search = { width: number; part: number }

/** Runs a server on the folder. `bin` holds PostgreSQL's programs. */
export async function withPgvector<T>(bin: string, folder: string, use: (server: Pgvector) => Promise<T>): Promise<T> {
  const options = { ...USER, cwd: '/', stdio: 'ignore' as const }
  if (!existsSync(folder)) {
    mkdirSync(folder, { mode: 0o700 })
    if (USER) chownSync(folder, USER.uid, USER.gid)
    execFileSync(join(bin, 'initdb'), ['--auth=trust', '--locale=C', '--no-sync', '-Ubench', folder], options)
  }
  const port = await freePort()
  const postgres = launch(
    [join(bin, 'postgres'), '-D', folder, `-p${port}`, ...SETTINGS.map(each => `-c${each}`)],
    options,
  )
  const server = new Pgvector(bin, `host=127.0.0.1 port=${port} user=bench dbname=postgres`)
  try {
    await waitFor('PostgreSQL is ready', () => {
      if (postgres.hasEnded()) throw new Error('PostgreSQL did not start')
      return server.isReady()
    })
    return await use(server)
  } finally {
    await postgres.kill('SIGINT')
  }
}

class Pgvector {
  readonly #bin: string
  readonly #address: string

  constructor(bin: string, address: string) {
    this.#bin = bin
    this.#address = address
  }

  isReady(): boolean {
    try {
      return this.#sql(['SELECT 1']) === '1\n'
    } catch {
      return false
    }
  }

  /** Builds a cosine HNSW index with pgvector's defaults, and a B-tree for the filter. */
  load({ items, queries }: Dataset): void {
    const columns = `(id integer PRIMARY KEY, v vector(${items[0]!.length}))`
    this.#sql(['CREATE EXTENSION vector', `CREATE TABLE items ${columns}`, `CREATE TABLE queries ${columns}`])
    this.#sql(['COPY items FROM STDIN (FORMAT binary)'], binaryCopy(items))
    this.#sql(['COPY queries FROM STDIN (FORMAT binary)'], binaryCopy(queries))
    this.#sql([
      'CREATE INDEX ON items ((id % 1000))',
      'CREATE INDEX ON items USING hnsw (v vector_cosine_ops)',
      'VACUUM (FREEZE, ANALYZE)',
    ])
  }

  neighbours(search: Search): Neighbours {
    const statements = Array.from({ length: CHECKED }, (_, query) => `SELECT array(${select(search, `${query}`)})`)
    const lines = this.#sql(statements, undefined, search).trim().split('\n')
    return lines.map(line => JSON.parse(`[${line.slice(1, -1)}]`))
  }

  async time(search: Search, queries: number, connections: number, seconds: number): Promise<Timing> {
    const folder = await makeFolder()
    writeFileSync(join(folder, 'search.sql'), `\\set query random(0, ${queries - 1})\n${select(search, ':query')};\n`)
    const options = ['-n', '-Mprepared', `-c${connections}`, `-T${seconds}`, '-fsearch.sql', '-l', '--log-prefix=log']
    const { pid, exit } = launch([join(this.#bin, 'pgbench'), ...options, this.#address], {
      cwd: folder,
      env: environment(search),
      stdio: 'ignore',
    })
    if ((await exit).code !== 0) throw new Error('pgbench failed')
    const lines = readFileSync(join(folder, `log.${pid}`), 'utf8').match(/.+/g)!
    await drop(folder)
    return timingOf(
      lines.map(line => Number(line.split(' ')[2]) / 1000),
      seconds,
    )
  }

  #sql(statements: string[], input?: Buffer, search?: Search): string {
    const words = ['-XqAt', '-vON_ERROR_STOP=1', ...statements.map(statement => `-c${statement}`), this.#address]
    return execFileSync(join(this.#bin, 'psql'), words, { input, env: environment(search), stdio: 'pipe' }).toString()
  }
}

function select({ part }: Search, query: string): string {
  const filter = part < 1000 ? `WHERE id % 1000 < ${part}` : ''
  return `SELECT id FROM items ${filter} ORDER BY v <=> (SELECT v FROM queries WHERE id = ${query}) LIMIT ${TOP_K}`
}

/** Without a filter, the planner must use the index. With one, it may choose. */
function environment(search: Search | undefined): NodeJS.ProcessEnv {
  if (!search) return {}
  const plan = search.part < 1000 ? 'hnsw.iterative_scan=strict_order' : 'enable_seqscan=off'
  return { PGOPTIONS: `-chnsw.ef_search=${search.width} -c${plan}` }
}

/** Encodes rows of a number and a vector in the binary format of COPY. */
function binaryCopy(vectors: Float32Array[]): Buffer {
  const rows = vectors.map((vector, number) => {
    const head = Buffer.alloc(18)
    head.writeInt16BE(2, 0)
    head.writeInt32BE(4, 2)
    head.writeInt32BE(number, 6)
    head.writeInt32BE(4 + vector.byteLength, 10)
    head.writeInt16BE(vector.length, 14)
    return Buffer.concat([head, Buffer.from(vector.slice().buffer).swap32()])
  })
  return Buffer.concat([Buffer.from('PGCOPY\n\xff\r\n\0', 'latin1'), Buffer.alloc(8), ...rows, Buffer.of(255, 255)])
}
