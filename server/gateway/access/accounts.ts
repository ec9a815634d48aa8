/** Assigns accounts to Kubernetes namespaces and gives the operator its key. */

import { hash } from 'node:crypto'
import { ACCOUNTS, NAMESPACES } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { type AccessKey, ALLOW_ALL, DEFAULT_ACCOUNT, newAccessKey, type UserRecord, userKey } from './records.ts'

type Store = Pick<Metadata, 'get' | 'commit'>

/** `uid` is that of a namespace. `cluster` is the UID of kube-system, because UIDs count only within one cluster. */
export type NamespaceIdentity = { uid?: string; cluster?: string }

/** The identity is that of the namespace to which the account belongs. It is absent until the operator has seen one. */
export type NamespaceRecord = { account: string } & NamespaceIdentity

/** No Kubernetes resource can have this name, so no AccessKey can replace the record. */
const OPERATOR = 'TavolaOperator'

/**
 * Returns the namespace's account, which never changes. The first call records `pinned`, which namespaces may share,
 * or else an unused ID. Errors: MetadataUnavailable.
 */
export async function accountOfNamespace(metadata: Store, namespace: string, pinned?: string): Promise<string> {
  const key = NAMESPACES + namespace
  for (let attempt = 0; ; attempt++) {
    const entry = await metadata.get(key)
    if (entry) return (JSON.parse(entry.value) as NamespaceRecord).account
    const account = pinned ?? derivedAccount(namespace, attempt)
    if (pinned === undefined && account === DEFAULT_ACCOUNT) continue
    const absent = pinned === undefined ? [key, ACCOUNTS + account] : [key]
    await metadata.commit({
      guards: absent.map(key => ({ key, version: 0 })),
      puts: [
        { key, value: JSON.stringify({ account }) },
        { key: ACCOUNTS + account, value: '{}' },
      ],
    })
  }
}

/** Whether the account belongs to an earlier namespace of the same name. In another cluster, the first one takes it. */
export function isOfPredecessor(record: NamespaceRecord, { uid, cluster }: NamespaceIdentity): boolean {
  return record.uid !== undefined && record.cluster === cluster && record.uid !== uid
}

/** The ID depends only on the name, so policies can move between clusters. It has no leading zero for YAML to drop. */
export function derivedAccount(namespace: string, attempt = 0): string {
  const digest = hash('sha256', `${namespace}/${attempt}`, 'buffer').readBigUInt64BE()
  return String(100_000_000_000n + (digest % 900_000_000_000n))
}

/** Returns the operator's administrator key and creates it on first use. Errors: MetadataUnavailable. */
export async function operatorCredentials(metadata: Store): Promise<AccessKey> {
  const record: UserRecord = {
    account: DEFAULT_ACCOUNT,
    name: OPERATOR,
    keys: [newAccessKey()],
    policy: ALLOW_ALL,
    administrator: true,
  }
  return (await getOrCreate(metadata, userKey(DEFAULT_ACCOUNT, OPERATOR), record)).keys[0]!
}

/** Returns the stored value. If several processes race to create it, all get the winner's. */
export async function getOrCreate<T>(metadata: Store, key: string, initial: T): Promise<T> {
  while (true) {
    const entry = await metadata.get(key)
    if (entry) return JSON.parse(entry.value) as T
    await metadata.commit({ guards: [{ key, version: 0 }], puts: [{ key, value: JSON.stringify(initial) }] })
  }
}
