import type { AllTables } from '../../cluster/router/all-tables.ts'
import { tableSchema } from '../../data/expression/table-schema.ts'
import { parseArn, tableArn } from '../../data/model/arn.ts'
import { getOwn } from '../../data/model/item.ts'
import type { KeySchema } from '../../data/model/schema.ts'
import { hasStreamLabel, type TableRecord, tagsOf } from '../../data/model/table.ts'
import type { Resource } from '../access/permission.ts'
import { DEFAULT_ACCOUNT } from '../access/records.ts'

/** What authorization needs to know about all accounts. */
export type ResourceCatalog = {
  region: string
  bucketOwners: ReadonlyMap<string, string>
  tables: Pick<AllTables, 'findIn' | 'refreshIn' | 'of'>
}

/** `key` is absent if the table or index does not exist. */
export type TableResource = Resource & { key?: KeySchema }

const tableResources = new WeakMap<TableRecord, TableResource>()

/**
 * Resolves the names in one request to resources. It never fails: a malformed name becomes a resource without a
 * table, and the handler reports the error if the caller gets that far.
 */
export class Resources {
  readonly account: string
  readonly region: string
  /** These tables are not in the catalog's cache, so their tags and policies are unknown. */
  readonly missing: { account: string; name: string }[] = []
  readonly #catalog: ResourceCatalog

  constructor(catalog: ResourceCatalog, account: string) {
    this.account = account
    this.region = catalog.region
    this.#catalog = catalog
  }

  /** `given` is a table name or an ARN. An index has the tags and the policy of its table. */
  table(given: string, indexName?: string): TableResource {
    const table = this.#find(given)
    const resource = table && !given.startsWith('arn:') ? this.#cached(table) : this.#describe(given, table)
    if (indexName === undefined) return resource
    const index = table && tableSchema(table).indexes.find(({ name }) => name === indexName)
    return { ...resource, arn: `${resource.arn}/index/${indexName}`, key: index?.key }
  }

  /**
   * A stream has a policy of its own. Conditions see the tags of its table, and its own tags with other keys. Any other
   * ARN is resolved as a table's.
   */
  stream(arn: string): Resource {
    const [, , kind, label = ''] = arn.split('/', 4)
    if (kind !== 'stream') return this.table(arn)
    const table = this.#find(arn)
    // The stream of a deleted table must not inherit the tags of a new table with the same name.
    if (!table || !hasStreamLabel(table, label)) return this.plain(arn)
    const tags = [...table.tags, ...tagsOf(table, label)]
    return { ...this.plain(arn), tags, policy: getOwn(table.streamPolicies ?? {}, label)?.document }
  }

  /** Resolves something that has neither tags nor a policy, such as a backup or a table that is yet to be created. */
  plain(given: string): Resource {
    if (given.startsWith('arn:')) return { arn: given, account: parseArn(given)?.account }
    return { arn: tableArn(this, given), account: this.account }
  }

  /**
   * Resolves all present, former and future tables of the account. Those with tags or a policy are also listed one by
   * one, because a policy can treat them differently.
   */
  allTables(): Resource[] {
    const records = this.#catalog.tables.of(this.account).records()
    const special = records.filter(({ tags, resourcePolicy }) => tags.length > 0 || resourcePolicy)
    return [{ ...this.plain(''), isPrefix: true }, ...special.map(table => this.#cached(table))]
  }

  /** The server reaches all buckets with one key, so it must know which account each bucket is for. */
  bucket(name: string): Resource {
    const account =
      this.#catalog.bucketOwners.get(name.toLowerCase()) ?? /-(\d{12})$/.exec(name)?.[1] ?? DEFAULT_ACCOUNT
    return { arn: `arn:aws:s3:::${name}`, account }
  }

  /** Resolves all objects whose names start with `prefix`. */
  objects(bucket: string, prefix: string): Resource {
    const { arn, account } = this.bucket(bucket)
    // A store or proxy that normalizes paths would resolve such a prefix into another bucket.
    const mayEscape = /(^|[/\\])\.\.([/\\]|$)/.test(prefix)
    return { arn: `${arn}/${prefix}`, isPrefix: true, account: mayEscape ? 'unknown' : account }
  }

  #find(given: string): TableRecord | undefined {
    const arn = given.startsWith('arn:') ? parseArn(given) : undefined
    const account = arn?.account ?? this.account
    const name = arn?.resource.split('/', 2)[1] ?? given
    const table = this.#catalog.tables.findIn(account, name)
    if (!table) this.missing.push({ account, name })
    return table
  }

  #cached(table: TableRecord): TableResource {
    let resource = tableResources.get(table)
    if (!resource) {
      resource = this.#describe(table.name, table)
      tableResources.set(table, resource)
    }
    return resource
  }

  #describe(given: string, table: TableRecord | undefined): TableResource {
    const { arn, account } = this.plain(given)
    return {
      arn,
      account,
      tags: table?.tags,
      policy: table?.resourcePolicy?.document,
      key: table && tableSchema(table).key,
    }
  }
}
