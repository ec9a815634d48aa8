/**
 * Applies the .tf files to a server that verifies signatures, changes tags, and destroys everything again. After each
 * change, a second plan must be empty. The AWS provider is too large for the test suite.
 *
 * Usage: node test/clients/terraform/run.ts /path/to/terraform-or-tofu [arguments of init, such as -plugin-dir=...]
 */
import { writeCredentials } from '../../api/access.ts'
import { startTestNode } from '../../helpers/node.ts'
import { Receiver } from '../../helpers/receiver.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { terraformIn } from './steps.ts'

const OTHER_TAGS = '-var=trigger_tags={team="bank",tier="a b/c"}'
const STEPS = [
  ['apply', '-auto-approve'],
  ['plan', '-detailed-exitcode'],
  ['apply', '-auto-approve', OTHER_TAGS],
  ['plan', '-detailed-exitcode', OTHER_TAGS],
  ['destroy', '-auto-approve'],
]

const folder = await makeTempFolder()
const functions = await Receiver.start()
const credentials = await writeCredentials(folder.path, { shop: {} })
const node = await startTestNode({ credentials, functionEndpoint: functions.url })
try {
  const terraform = await terraformIn(folder.path, node.endpoint, ['main.tf', 'autoscaling.tf', 'triggers.tf'])
  for (const step of STEPS) await terraform(...step)
} finally {
  await node.close()
  await functions.close()
  await folder.remove()
}
