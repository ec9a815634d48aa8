import test from 'ava'
import { isCopied, isProgress, withoutSecrets } from '../../../server/cluster/recovery/copies.ts'
import { CHECKPOINTS, LEADERS, METADATA_KEYS, SECRETS, traitsOf, USERS } from '../../../server/ports/metadata/keys.ts'

test('every key has the traits of its own declaration, and no leased key is copied', t => {
  for (const kind of METADATA_KEYS) {
    t.is(traitsOf(kind.pattern), kind)
    t.false(kind.leased && isCopied(kind.pattern), kind.pattern)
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
