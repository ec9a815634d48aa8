/**
 * Fills the disks, NATS and etcd of real processes under load. It needs root, for mounts in a private namespace.
 *
 *     npm run campaign -- space [--cases disks,single-process]
 */
import { parseArgs } from 'node:util'
import { inBox, isInBox } from './faults/sandbox.ts'
import { CASES } from './space/cases.ts'
import { Site } from './space/site.ts'

const { values } = parseArgs({ options: { cases: { type: 'string' } } })
if (!isInBox) {
  const code = await inBox()
  if (code === undefined) console.error('This campaign needs root on Linux.')
  process.exit(code ?? 1)
}

let failures = 0
for (const name of values.cases?.split(',') ?? Object.keys(CASES)) {
  const chosen = CASES[name]
  if (!chosen) throw new Error(`there is no case ${name}, but ${Object.keys(CASES).join(', ')}`)
  console.log(name)
  const site = new Site()
  let hasPassed = false
  try {
    await site.start(chosen.setup)
    await chosen.play(site)
    await site.verify()
    hasPassed = true
  } catch (error) {
    failures += 1
    console.log(`  FAILED; the logs are in ${site.folder}`, error)
  }
  await site.stop(hasPassed)
}
console.log(`${failures} cases failed`)
process.exit(failures === 0 ? 0 : 1)
