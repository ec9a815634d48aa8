import { randomUUID } from 'node:crypto'
import test from 'ava'
import { S3Buckets, S3Connection, S3ObjectStore } from '../../../server/ports/objects/s3/s3.ts'
import { missingS3, startS3 } from '../../helpers/s3.ts'
import { groupUnless } from '../../helpers/skipping.ts'
import { objectsContract } from './contract.ts'

const s3 = missingS3 ? undefined : await startS3(['present'])

groupUnless(missingS3, 'the contract of object stores', () => {
  test.after.always(s3!.close)
  objectsContract(async t => {
    const connection = new S3Connection({ endpoint: s3!.endpoint, region: 'us-east-1' })
    t.teardown(() => connection.close())
    const prefix = `${randomUUID()}/`
    const reopen = () => new S3ObjectStore(connection, 'present', prefix)
    return { objects: reopen(), buckets: new S3Buckets(connection), reopen }
  })
})
