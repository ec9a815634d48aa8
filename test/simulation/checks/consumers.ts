/** Checks that consumers that follow the lineage of shards receive every record once and in the order of its item. */
import { type Ask, StreamConsumer } from '../../helpers/stream-consumer.ts'
import type { Consumers } from '../consumers.ts'
import { TABLE } from '../requests.ts'
import type { CheckContext } from './checks.ts'
import { readStream } from './streams.ts'

export function checkConsumers(looking: CheckContext, consumers: Consumers | undefined): void {
  for (const { StreamArn } of looking.ask('ListStreams', { TableName: TABLE }).Streams) {
    const late = new StreamConsumer(StreamArn, { pageSize: 1 })
    const early = consumers?.all.get(StreamArn)
    // Expiring items can still add records, so the consumers must only have those that existed before they caught up.
    const expected = readStream(looking, StreamArn).map(({ eventID }) => eventID)
    for (const consumer of early ? [late, early] : [late]) {
      looking.run('a consumer catches up', async (ask: Ask) => {
        await consumer.catchUp(ask, 20)
        await consumer.checkClosedShards(ask)
      })
      const delivered = new Set(consumer.records.map(({ eventID }) => eventID))
      if (delivered.size < consumer.records.length) throw new Error('a consumer received a record twice')
      if (!expected.every(id => delivered.has(id))) throw new Error('a consumer missed a record')
      consumer.checkOrder()
    }
  }
}
