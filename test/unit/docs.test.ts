/** The generated pages agree with the code. */

import { readdirSync, readFileSync } from 'node:fs'
import * as sdk from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { OPERATIONS } from '../../scripts/docs/operations.ts'
import { REFERENCE_PAGES, regenerate } from '../../scripts/docs/reference.ts'
import { OWN_OPERATIONS, operations, streamsOperations } from '../helpers/operations.ts'

const all = [...operations, ...streamsOperations]

/** The operations of the streams' own target, which has a client of its own in the SDK. */
const STREAMS = ['DescribeStream', 'GetRecords', 'GetShardIterator', 'ListStreams']

test('every operation of the SDK has a row, and no other but Tavola’s own', t => {
  const commands = Object.keys(sdk).filter(name => /^[A-Z].*Command$/.test(name))
  const names = commands.map(name => name.slice(0, -'Command'.length))
  t.true(names.length > 50)
  t.deepEqual(OPERATIONS.map(({ name }) => name).sort(), [...names, ...STREAMS, ...OWN_OPERATIONS].sort())
})

test('every operation that has a row is there', t => {
  t.deepEqual(all.map(({ name }) => name).sort(), OPERATIONS.map(({ name }) => name).sort())
  t.deepEqual(streamsOperations.map(({ name }) => name).sort(), STREAMS)
})

test('every operation has a file of its name', t => {
  const files = readdirSync(new URL('../../server/services', import.meta.url), { recursive: true, encoding: 'utf8' })
  t.deepEqual(
    all.map(({ name }) => name).filter(name => !files.some(file => file.endsWith(`/${name}.ts`))),
    [],
  )
})

test('the lists of operations, options and metrics are up to date', t => {
  for (const [url, generate] of REFERENCE_PAGES) {
    const page = readFileSync(url, 'utf8')
    t.true(page.includes(generate()), 'npm run docs')
    t.is(page, regenerate(page, generate()), 'npm run docs')
  }
})
