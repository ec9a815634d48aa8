/** Lists etcd keys by prefix. */
import type { IKeyValue, IRangeRequest, IRangeResponse } from 'etcd3'
import type { EtcdClient } from './client.ts'

type Listing = { found: IKeyValue[]; revision: number }

/** Sends one range request, with retries. */
export type ReadRange = (request: IRangeRequest) => Promise<IRangeResponse>

const PAGE = 500

export function rangeReader(client: EtcdClient): ReadRange {
  return request => client.repeat(member => member.kv.range(request))
}

/** Returns the exclusive end of a prefix's key range. The prefix must end in an ASCII character. */
export function prefixEnd(prefix: string): Buffer {
  const end = Buffer.from(prefix)
  end[end.length - 1]! += 1
  return end
}

/** Returns the keys with the prefix before `end`, in order and from one revision. Errors: EtcdUnavailable. */
export async function listPrefix(
  read: ReadRange,
  prefix: string,
  keysOnly = false,
  end = prefixEnd(prefix),
): Promise<Listing> {
  // Each retry uses larger pages. A listing that fits in one page cannot be overtaken by a compaction.
  for (let limit = PAGE; ; limit *= 2) {
    try {
      return await readPages(read, prefix, { range_end: end, limit, keys_only: keysOnly })
    } catch (error) {
      if (!(error as Error).message.includes('required revision has been compacted')) throw error
    }
  }
}

async function readPages(read: ReadRange, prefix: string, range: IRangeRequest): Promise<Listing> {
  const found: IKeyValue[] = []
  let key = Buffer.from(prefix)
  let revision = 0
  while (true) {
    const page = await read({ ...range, key, revision })
    found.push(...page.kvs)
    revision ||= Number(page.header.revision)
    if (!page.more) return { found, revision }
    key = Buffer.concat([page.kvs.at(-1)!.key, Buffer.from([0])])
  }
}
