import test from 'ava'
import { isCopied, isProgress, withoutSecrets } from '../../../server/cluster/recovery/copies.ts'
import {
  CHECKPOINTS,
  FREQUENT,
  LEADERS,
  METADATA_KEYS,
  SECRETS,
  TRIGGERS,
  traitsOf,
  USERS,
} from '../../../server/ports/metadata/keys.ts'

test('every key has the traits of its own declaration, and no leased key is copied', t => {
  for (const kind of METADATA_KEYS) {
    t.is(traitsOf(kind.pattern), kind)
    t.false(kind.leased && isCopied(kind.pattern), kind.pattern)
    t.false(kind.pattern >= FREQUENT && isCopied(kind.pattern), 'A copy does not watch these keys.')
    t.notRegex(kind.meaning, /^Leased/, 'A lease is declared with LEASED, not in the description.')
  }
  t.false(isCopied(`${LEADERS}partition`))
  t.true(isProgress(`${CHECKPOINTS}trigger/shard`))
  t.true(isCopied('key-of-a-later-version'))
})

test('secret values are kept out of the clear text of a copy', t => {
  for (const prefix of [USERS, SECRETS]) t.is(withoutSecrets(`${prefix}name`, '{}', false), undefined)
  t.is(withoutSecrets(`${CHECKPOINTS}trigger/shard`, '{}', true), undefined)
  t.is(withoutSecrets(`${CHECKPOINTS}trigger/shard`, '{}', false), '{}')
})

test('without encryption, a trigger is copied as disabled only if its URL has a password or a query', t => {
  const copied = (functionName: string) =>
    JSON.parse(withoutSecrets(`${TRIGGERS}one`, JSON.stringify({ functionName, enabled: true, settings: {} }), false)!)
  for (const functionName of ['resize', 'nats:orders', 'http://Host:80', 'https://host/path'])
    t.like(copied(functionName), { functionName, enabled: true })
  for (const url of ['http://user:secret@host/path', 'http://host/path?token=secret'])
    t.like(copied(url), { functionName: 'http://host/path', enabled: false })
})
