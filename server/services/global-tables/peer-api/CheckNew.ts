import { PeerError } from '../../../cluster/state/regions.ts'
import { validation } from '../../../data/model/errors.ts'
import { checkNewKey, hiddenKeysNeedEncryption } from '../../dynamodb/tables/encryption.ts'
import { callRegion } from '../peer-client.ts'
import { peerOperation } from './operation.ts'

/** It is shorter than the caller's own limit, so that the caller learns which call has failed. */
const PING_MS = 4000

export const ping = peerOperation('Ping', () => ({}))

export const checkNew = peerOperation(
  'CheckNew',
  async ({ account, table, members, key, isHashed }, { server, context }) => {
    const call = server.callOf({ ...context, account })
    if (await call.database.tables.latest(table)) return { exists: true }
    if (isHashed && !server.encryption?.isEnabled) throw hiddenKeysNeedEncryption()
    if (key !== undefined)
      await checkNewKey({ id: server.random.uuid() }, { Enabled: true, SSEType: 'KMS', KMSMasterKeyId: key }, call)
    await Promise.all([...new Set(members)].map(region => callRegion(server, region, 'Ping', {}, PING_MS))).catch(
      error => {
        throw error instanceof PeerError
          ? validation(`It cannot call all members of the group. ${error.message}`)
          : error
      },
    )
    return { canHideKeys: isHashed }
  },
)
