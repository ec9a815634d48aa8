/** A setup with helpers for the resources of several namespaces. */
import type { ExecutionContext } from 'ava'
import { type Kind, partsOf } from '../../../operator/kube/kinds.ts'
import type { CustomResource, Secret } from '../../../operator/kube/objects.ts'
import type { Tenancy } from '../../../operator/reconcilers/context.ts'
import { BACKUPS } from '../../../operator/resources/backup.ts'
import { conditionOf, timeOf } from '../../../operator/specs/conditions.ts'
import { poolIdOf } from '../../../operator/specs/names.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { derivedAccount } from '../../../server/gateway/access/accounts.ts'
import { OperatorSetup } from './setup.ts'

export const ISOLATED: Tenancy = { isolates: true, poolNamespaces: [] }
export const SHOP = derivedAccount('shop')
export const BANK = derivedAccount('bank')
export const OWN_POOL = poolIdOf('shop', 'orders-storage', 'tavola')
export const BACKUP_ARN = `arn:aws:dynamodb:us-east-1:${DEFAULT_ACCOUNT}:table/orders/backup/1`
export const NIGHTLY = { 'tavola.dev/schedule': 'nightly' }

export class Teams extends OperatorSetup {
  /** Creates the resource `namespace/name`, or merges `spec` into it. */
  async apply(kind: Kind<CustomResource>, key: string, spec: object): Promise<void> {
    const [namespace, name] = partsOf(key)
    const object = { metadata: { namespace, name }, spec }
    await (this.kubernetes.get(kind.plural, key) ? this.client.merge(kind, object) : this.client.create(kind, object))
    await this.pass()
  }

  async remove(kind: Kind<CustomResource>, key: string): Promise<void> {
    await this.client.delete(kind, this.kubernetes.get(kind.plural, key)!)
    await this.pass()
  }

  async restart(whileStopped: () => unknown = () => {}): Promise<void> {
    await this.leave()
    await whileStopped()
    await this.operate()
  }

  async makeOrders(metadata: object = {}): Promise<void> {
    await this.make('orders', {}, metadata)
    await this.become('orders', {})
    await this.pass()
  }

  async addBackup(name: string, backupStatus: string): Promise<void> {
    const metadata = { namespace: 'shop', name, labels: NIGHTLY, creationTimestamp: timeOf(this.clock.now()) }
    const status = { backupStatus, ...(backupStatus === 'AVAILABLE' && { backupArn: BACKUP_ARN }) }
    await this.client.create(BACKUPS, { metadata, spec: { table: 'orders', deletionPolicy: 'Retain' }, status })
    await this.pass(20_000)
  }

  reason(kind: Kind<CustomResource>, key: string, type = 'Ready'): string | undefined {
    return conditionOf(this.kubernetes.get(kind.plural, key)!, type)?.reason
  }

  async stored(key: string) {
    const entry = await this.metadata.get(key)
    return entry && JSON.parse(entry.value)
  }

  secret(key: string): Record<string, string> {
    const { data = {} } = this.kubernetes.get<Secret>('secrets', key)!
    return Object.fromEntries(Object.entries(data).map(([name, value]) => [name, atob(value)]))
  }
}

export async function start(t: ExecutionContext, tenancy: Tenancy = {}): Promise<Teams> {
  const setup = new Teams()
  setup.tenancy = tenancy
  t.teardown(() => setup.leave())
  await setup.operate()
  return setup
}
