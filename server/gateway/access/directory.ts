import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { ROLES, USERS } from '../../ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import { Removals } from './file/removals.ts'
import { compileRole, compileUser, type Identity, type Role, type User, type UserKey } from './identities.ts'
import { warningsOf } from './review.ts'
import type { Session } from './session-tokens.ts'
import { watchFiles } from './watched-files.ts'

export type AccessDeps = { metadata: Metadata; clock: Clock; logger: Logger }

export type OwnedKey = UserKey & { user: User }

type Identities = { users: User[]; roles: Role[] }
type Index = { keys: Map<string, OwnedKey>; roles: Map<string, Role> }

/** Holds the users and roles of the metadata and of the credentials file. The file wins if both define one. */
export class IdentityDirectory {
  readonly #deps: AccessDeps
  readonly #users = new WatchedMap(USERS, entry => this.#compile(entry, compileUser))
  readonly #roles = new WatchedMap(ROLES, entry => this.#compile(entry, compileRole))
  readonly #removals: Removals
  #file: Identities = { users: [], roles: [] }
  #index: Index | undefined
  #unwatchFile = () => {}

  constructor(deps: AccessDeps) {
    this.#deps = deps
    this.#removals = new Removals(deps)
  }

  /** Errors: FatalError if the file is unreadable or invalid. */
  async start(file: string | undefined, onChange: () => void): Promise<void> {
    const changed = () => {
      this.#index = undefined
      onChange()
    }
    await Promise.all([this.#users, this.#roles].map(map => map.start(this.#deps.metadata, changed)))
    if (file === undefined) return
    const { parseCredentials } = await import('./file/credentials.ts')
    await this.#removals.start(onChange)
    this.#unwatchFile = await watchFiles(this.#deps, [file], ([text]) => {
      this.#file = parseCredentials(text!)
      const { users, roles } = this.#file
      this.#removals.update([...users.map(({ keys }) => keys[0]!.accessKeyId), ...roles.map(({ id }) => id)])
      changed()
      for (const identity of [...users, ...roles]) this.#review(identity, file)
    })
    await this.#removals.save()
  }

  stop(): void {
    this.#users.stop()
    this.#roles.stop()
    this.#removals.stop()
    this.#unwatchFile()
  }

  findKey(accessKeyId: string): OwnedKey | undefined {
    return this.#indexed().keys.get(accessKeyId)
  }

  findRole(arn: string): Role | undefined {
    return this.#indexed().roles.get(arn)
  }

  /** Tells whether the session's key or role has left the credentials file since the session began. */
  hasLostSource({ origin, role, issuedAt }: Session): boolean {
    return [origin?.accessKeyId, role?.id].some(id => id !== undefined && this.#removals.hasLeftSince(id, issuedAt))
  }

  list(): Identities {
    return {
      users: [...this.#users.values(), ...this.#file.users],
      roles: [...this.#roles.values(), ...this.#file.roles],
    }
  }

  #indexed(): Index {
    if (this.#index) return this.#index
    const { users, roles } = this.list()
    this.#index = {
      keys: new Map(users.flatMap(user => user.keys.map(key => [key.accessKeyId, { ...key, user }]))),
      roles: new Map(roles.map(role => [role.arn, role])),
    }
    return this.#index
  }

  #review({ arn, description }: Identity, source: string): void {
    for (const warning of warningsOf(description)) this.#deps.logger.warn({ source }, `Check ${arn}: ${warning}`)
  }

  #compile<R, T extends Identity>({ key, value }: MetadataEntry, compile: (record: R) => T): T | undefined {
    try {
      const identity = compile(JSON.parse(value))
      if (identity.description.isUnconfirmed) return undefined
      this.#review(identity, identity.description.owner ?? key)
      return identity
    } catch (error) {
      // The message of a SyntaxError quotes the record, which contains secrets.
      const reason = error instanceof SyntaxError ? 'it is not JSON' : (error as Error).message
      this.#deps.logger.error({ key, reason }, 'An access record is invalid and grants nothing until it is corrected')
      return undefined
    }
  }
}
