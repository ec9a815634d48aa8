/** The method with which backups, restores and imports reach the detached stores of a node. */

import { NotLeading } from '../../../engine/replica/errors.ts'
import { DETACHED_CALLS } from '../../state/detached-stores.ts'
import { bytes, optional } from '../codecs.ts'
import { type Codec, nodeMethod } from '../method.ts'

type Message = { bytes?: Uint8Array; [member: string]: unknown }

const optionalBytes = optional(bytes)

/** The member `bytes` is sent as it is, and the others as JSON. */
const message: Codec<Message> = {
  write(out, { bytes, ...rest }) {
    out.json(rest)
    optionalBytes.write(out, bytes as Buffer | undefined)
  },
  read: fields => ({ ...fields.json<Message>(), bytes: optionalBytes.read(fields) }),
}

export const detached = nodeMethod('detached', message, message, ({ node }, _, { call, ...request }) => {
  const stores = node.detachedStores?.()
  const name = DETACHED_CALLS.find(known => known === call)
  if (!stores || !name) throw new NotLeading(`this node cannot ${call} a detached store`)
  return stores[name](request as never) as Promise<Message>
})
