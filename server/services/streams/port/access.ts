/** Decides who a client is, and which tables it may read. Every decision is made again after a second. */

import { createdAt, type StreamRecord } from '../../../cluster/state/tables/table-streams.ts'
import { streamArn, tableOfResource } from '../../../data/model/arn.ts'
import { Budget } from '../../../data/policy/context.ts'
import type { AccessControl } from '../../../gateway/access/access-control.ts'
import { type AccessDecision, checkPermission } from '../../../gateway/access/authorizer.ts'
import type { AccessRequest, Caller } from '../../../gateway/access/caller.ts'
import type { Resource } from '../../../gateway/access/permission.ts'
import { Resources } from '../../../gateway/permissions/resources.ts'
import type { Server } from '../../../gateway/service.ts'
import { accountChannels, streamOf } from '../publish/subjects.ts'
import { partitionOf, shardTime } from '../shards.ts'
import { Refusal } from './core/errors.ts'

export type AccessDeps = Pick<Server, 'tables' | 'streamsOf' | 'encryption' | 'metadata' | 'clock' | 'random'> & {
  access: AccessControl
  prefix: string
}

export type Login = Pick<AccessRequest, 'sourceIp' | 'isSecure'> & { user?: string; password?: string }

/** The permission to read one NATS stream. `stream` is computed from the key's account and `table` (INV-S10). */
export type Grant = { stream: string; table: string; streams: StreamRecord[]; shards: Set<string> }

/** A refusal by IAM. It is already in the audit log. */
export class Denial extends Refusal {
  constructor(message: string) {
    super(403, message)
  }
}

const ACTION = 'dynamodb:GetRecords'
/** A connection keeps the decisions of at most this many tables. */
const MAX_GRANTS = 256

export class Access {
  readonly #deps: AccessDeps
  readonly #login: Login
  #caller: Caller
  readonly #grants = new Map<string, Grant>()
  /** The streams for which the audit log already records that this connection was allowed to read. */
  readonly #audited = new Set<string>()
  /** The shards that were not listed even after the table's record had been read again. */
  readonly #unlisted = new Set<string>()

  /** Errors: DynamoError. */
  constructor(deps: AccessDeps, login: Login) {
    this.#deps = deps
    this.#login = login
    this.#caller = this.#authenticate()
  }

  get account(): string {
    return this.#caller.account
  }

  /** Checks the key again, and forgets all permissions. Errors: DynamoError. */
  renew(): void {
    const caller = this.#authenticate()
    if (caller.account !== this.account || (this.#caller.credential && !caller.credential)) {
      this.#deps.access.audit.unauthenticated(caller, 'UnrecognizedClientException')
      throw new Denial('the access key has been removed or has changed its account')
    }
    this.#caller = caller
    this.#grants.clear()
  }

  /**
   * A table that was deleted and created again continues the NATS stream of its predecessor. The key must therefore be
   * allowed to read every stream that ListStreams shows for the name. Errors: Refusal.
   */
  grant(stream: string, operation: string): Grant {
    const known = this.#grants.get(stream)
    if (known) return known
    const table = this.#tableOf(stream)
    if (table === undefined) {
      const reason = `${stream.slice(0, 255)} is not a change stream of the account ${this.account}`
      this.auditRefusal(operation, stream, reason)
      throw new Denial(reason)
    }
    const streams = this.#deps.streamsOf(this.account).list(table)
    const verdicts = this.#require(this.#resourcesOf(table, streams), operation)
    for (const { table } of streams) {
      const reason = this.#deps.encryption?.records.get(table.id)?.inaccessible?.reason
      if (reason !== undefined) throw new Refusal(503, `KMS key access denied error: ${reason}`)
    }
    if (this.#grants.size >= MAX_GRANTS) this.#grants.clear()
    if (streams.length > 0 && !this.#audited.has(stream)) {
      this.#audited.add(stream)
      this.#deps.access.audit.allowed(this.#callerOf(operation), verdicts)
    }
    const grant = { stream: this.#streamOf(table), table, streams, shards: new Set<string>() }
    this.#grants.set(stream, grant)
    return grant
  }

  /** Works like `grant`, but also finds a stream that another server has just enabled. Errors: MetadataUnavailable too. */
  async freshGrant(stream: string, operation: string): Promise<Grant> {
    const table = this.#tableOf(stream)
    if (table !== undefined && this.#deps.streamsOf(this.account).list(table).length === 0) await this.#refresh(table)
    return this.grant(stream, operation)
  }

  /**
   * Checks that a change belongs to a stream that the key may read. NATS can keep it longer than its stream is listed,
   * and can have it before this server knows its stream. Errors: Refusal, MetadataUnavailable.
   */
  async checkShard(stream: string, shard: string): Promise<void> {
    let grant = this.grant(stream, 'Pull')
    if (grant.shards.has(shard)) return
    const isListed = () => grant.streams.some(each => partitionOf(each, shard) !== undefined)
    if (!isListed() && !this.#unlisted.has(shard)) {
      await this.#refresh(grant.table)
      grant = this.grant(stream, 'Pull')
      this.#unlisted.add(shard)
    }
    const time = shardTime(shard)
    const hasExpired = grant.streams.some(each => time >= createdAt(each) && time <= (each.endedAt ?? time))
    if (!isListed() && !hasExpired) this.#require(this.#resourcesOf(grant.table, []), 'Pull')
    grant.shards.add(shard)
  }

  /** Returns the names of the tables with a stream that the key may read. */
  readableTables(): string[] {
    const byTable = Map.groupBy(this.#deps.streamsOf(this.account).list(), ({ table }) => table.name)
    const mayRead = (resource: Resource) => this.#decide(this.#caller, resource).denial === undefined
    return [...byTable].filter(entry => this.#resourcesOf(...entry).every(mayRead)).map(([table]) => table)
  }

  /** Records a refusal that no policy has decided. */
  auditRefusal(operation: string, subject: string, reason: string): void {
    const permission = { action: ACTION, resource: { arn: subject } }
    this.#deps.access.audit.denied(this.#callerOf(operation), { permission, denial: reason })
  }

  #authenticate(): Caller {
    const { sourceIp, isSecure, user, password } = this.#login
    const empty = { method: '', url: '', headers: {}, rawHeaders: [], body: '' }
    const request = { ...empty, id: this.#deps.random.uuid(), operation: 'NatsConnect', sourceIp, isSecure }
    return this.#deps.access.authenticatePassword(request, user, password)
  }

  #callerOf(operation: string): Caller {
    const request = { ...this.#caller.request, id: this.#deps.random.uuid(), operation: `Nats${operation}` }
    return { ...this.#caller, request }
  }

  async #refresh(table: string): Promise<void> {
    await this.#deps.tables.refreshIn(this.account, table)
    this.#grants.delete(this.#streamOf(table))
  }

  #streamOf(name: string): string {
    return streamOf(this.#deps.prefix, { name, account: this.account })
  }

  /**
   * Returns the table of a NATS stream. A long table name is shortened in the stream's name, so such a table is found
   * only among the listed streams.
   */
  #tableOf(stream: string): string | undefined {
    const name = stream.slice(accountChannels(this.#deps.prefix, this.account).streams.length).replaceAll('%2E', '.')
    const listed = name.includes('~') ? this.#deps.streamsOf(this.account).list() : []
    const table = listed.find(({ table }) => this.#streamOf(table.name) === stream)?.table.name ?? name
    return tableOfResource(`table/${table}`) === table && this.#streamOf(table) === stream ? table : undefined
  }

  /** Nothing is known about a stream that is no longer listed, so it needs the permission for all streams of the name. */
  #resourcesOf(table: string, streams: StreamRecord[]): Resource[] {
    const { account, region } = this.#caller
    if (streams.length === 0) return [{ arn: streamArn({ account, region }, table, ''), isPrefix: true, account }]
    const resources = new Resources({ region, tables: this.#deps.tables, bucketOwners: new Map() }, account)
    return streams.map(({ label }) => resources.stream(streamArn({ account, region }, table, label)))
  }

  #decide(caller: Caller, resource: Resource): AccessDecision {
    return checkPermission(caller, { action: ACTION, resource, rule: 'shared' }, new Budget())
  }

  #require(resources: Resource[], operation: string): AccessDecision[] {
    const verdicts = resources.map(resource => this.#decide(this.#caller, resource))
    const denied = verdicts.find(({ denial }) => denial !== undefined)
    if (!denied) return verdicts
    throw new Denial(this.#deps.access.refuse(this.#callerOf(operation), denied).message)
  }
}
