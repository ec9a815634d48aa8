/** Faults on real processes under load. The commit chooses one kind, and the release check runs all faults. */
import test from 'ava'
import { FAULT_KINDS } from '../campaigns/faults/faults.ts'
import { BUGS, plant } from '../campaigns/faults/planted.ts'
import { someCases } from '../helpers/cases.ts'
import { passCampaign } from './campaign.ts'

/** Splits are the last on their cluster, because the partitions that they leave make every later check slower. */
const ONE_OF_EACH_KIND = [
  'kill-leader',
  'members-kill',
  'disk-full',
  'etcd-flipped',
  'zone-cut',
  'reshard-kill',
  'node-uncallable',
]
const CHOSEN = someCases(ONE_OF_EACH_KIND, 1)

test('the faults from which a commit chooses include every kind', t => {
  for (const [kind, faults] of Object.entries(FAULT_KINDS))
    t.true(
      ONE_OF_EACH_KIND.some(name => name in faults),
      kind,
    )
})

test('every injected bug of the fault campaign still applies to the sources', async t => {
  for (const bug of Object.values(BUGS)) await t.notThrowsAsync(plant(bug).then(({ remove }) => remove()))
})

test(`no write is lost and no answer is wrong during ${CHOSEN}`, async t => {
  const report = await passCampaign(t, 'faults', `--faults=${CHOSEN}`, '--pace=150', '--untimed')
  const passed = [...report.matchAll(/^(\S+) of .*?: (\d+) requests.*: all checks passed$/gm)]
  t.deepEqual(
    passed.map(([, fault]) => fault),
    CHOSEN,
  )
  for (const [, fault, requests] of passed) t.true(Number(requests) > 10, fault)
})
