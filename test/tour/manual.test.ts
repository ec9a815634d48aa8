/**
 * Runs the manual's examples that are marked `tested`. The examples of a page form one shell script, which runs in an
 * empty folder beside a single process. The ports 8000 and 8001 are replaced with free ones.
 */
import { symlink } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { launch } from '../../scripts/process.ts'
import { AWS, toolEnvironment } from '../clients/tools.ts'
import { CHECKOUT, type Example, examplesOf, PAGES } from '../helpers/manual.ts'
import { tempFolder } from '../helpers/temp.ts'

/** `before` provides what the page assumes. `after` prints its results, and the whole output must match `prints`. */
type Scenario = { before?: string; after?: string; prints: RegExp }

/**
 * These functions keep every command on the test's own ports. A `tavola` without a subcommand replaces the server on
 * its port, and returns when it serves. Servers end with the shell, even if that is killed.
 */
const FUNCTIONS = `
set -euo pipefail
declare -A servers
stop() { for pid in "$@"; do kill "$pid"; wait "$pid"; done; }
trap 'stop "\${servers[@]}"' EXIT

serve() {
  local port=8000 greeting
  if [[ $* =~ --port\\ ([0-9]+) ]]; then port=\${BASH_REMATCH[1]}; fi
  stop \${servers[$port]:-}
  mkfifo "output-$port"
  setpriv --pdeathsig KILL "$NODE" "$MAIN" --port "$port" "$@" > "output-$port" &
  servers[$port]=$!
  exec {output}< "output-$port"
  rm "output-$port"
  read -r -u "$output" greeting
  echo "$greeting"
}
tavola() {
  case $* in
    '' | -*) serve "$@" ;;
    *) "$NODE" "$MAIN" "$@" --api http://127.0.0.1:8000 ;;
  esac
}
aws() { ${AWS} "$@" --endpoint-url http://127.0.0.1:8000; }
scan() { echo "SELECT * FROM \\"$1\\"" | tavola sql; }
await_text() {
  local text=$1
  shift
  until "$@" | grep "$text"; do
    if (( SECONDS > 200 )); then echo "$* did not print $text"; exit 1; fi
    sleep 0.2
  done
}
`

const ORDERS = `tavola; printf 'id,total\\na,7\\n' | tavola load - --table orders --key id:S`

const POLICY = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: '*', Resource: '*' }] }
const PROFILES = { production: ['test', '111111111111'], staging: ['staging', '222222222222'] }
const KEYS = Object.values(PROFILES).map(([accessKeyId, account]) => ({
  accessKeyId,
  secretAccessKey: 'secret',
  account,
  policy: POLICY,
}))
const TWO_ACCOUNTS = [
  `echo '${JSON.stringify({ accessKeys: KEYS })}' > keys.json; mkdir .aws`,
  ...Object.entries(PROFILES).map(
    ([name, [id]]) =>
      `printf '[${name}]\\naws_access_key_id=${id}\\naws_secret_access_key=secret\\n' >> .aws/credentials`,
  ),
].join('; ')

/** Debian's AWS CLI is older than PutResourcePolicy, so curl sends the page's ARN and policy. */
const WITH_POLICIES = `aws() {
  if [[ $2 != put-resource-policy ]]; then ${AWS} "$@" --endpoint-url http://127.0.0.1:8000; return; fi
  "$NODE" -p 'JSON.stringify({ ResourceArn: process.argv[1], Policy: process.argv[2] })' "$6" "$8" |
    curl -fsS --aws-sigv4 aws:amz:us-east-1:dynamodb --user test:secret --data-binary @- http://127.0.0.1:8000/ \\
      -H 'content-type: application/x-amz-json-1.0' -H 'x-amz-target: DynamoDB_20120810.PutResourcePolicy'
}`

const SCENARIOS: Record<string, Scenario> = {
  'README.md': { before: 'tavola', prints: /^Tavola serves the DynamoDB API on .*\nVitamin C\n$/s },
  'docs/operate/backup.md': {
    before: ORDERS,
    after: 'await_text total scan orders-copy; await_text total scan orders-latest',
    prints: /"ExportStatus": "(IN_PROGRESS|COMPLETED)"/,
  },
  'docs/operate/encryption.md': { prints: /^Tavola serves/ },
  'docs/operate/global-tables.md': {
    after: 'await_text orders curl -s http://127.0.0.1:8001/admin/cluster',
    prints: /"GlobalTableVersion"/,
  },
  'docs/operate/monitoring.md': { before: ORDERS, prints: /tavola_partitions_led.*"nodes".*"Windows"/s },
  'docs/operate/scaling.md': {
    before: `${ORDERS}; aws dynamodb update-table --table-name orders --billing-mode PROVISIONED \
      --provisioned-throughput ReadCapacityUnits=5,WriteCapacityUnits=5`,
    after: `curl -fs 'http://127.0.0.1:8000/admin/usage?period=month&by=namespace'`,
    prints: /policyName\/writes.*storageGibHours/s,
  },
  'docs/operate/security.md': {
    after: 'AWS_ACCESS_KEY_ID=shop AWS_SECRET_ACCESS_KEY=replace-me-too aws sts get-caller-identity',
    prints: /"Account": "111111111111"/,
  },
  'docs/operate/troubleshooting.md': {
    before: ORDERS,
    after: 'test -s report.json',
    prints: /Healthy.*orders.*total/s,
  },
  'docs/use/capacity.md': {
    before: ORDERS,
    after: `AWS_MAX_ATTEMPTS=1 aws dynamodb put-item --table-name orders --item '{"id":{"S":"b"}}' 2>&1 || true`,
    prints: /ProvisionedThroughputExceededException/,
  },
  'docs/use/dynamodb-local.md': { after: 'scan Songs', prints: /artist/ },
  'docs/use/undo.md': {
    before: `${TWO_ACCOUNTS}; ${WITH_POLICIES}; tavola --credentials keys.json`,
    after: 'scan invoices; scan orders; await_text Count.*2 aws dynamodb scan --table-name orders --profile staging',
    prints: /2 reverted.*selects 0 items.*RestoreSummary.*2 inserted.*2 reverted\n.*"total".*7.*"Count": 2/s,
  },
  'docs/use/files.md': { before: 'tavola', after: 'scan orders-copy', prints: /"total".*35/ },
}

const testedIn = (page: string) => examplesOf(page).filter(({ mark }) => mark === 'tested')

/** A YAML example begins with a comment that names its file. */
function scriptOf({ language, code }: Example): string {
  if (language === 'sh') return code
  const command = `cat > ${/^# (\S+)\n/.exec(code)![1]}`
  return `${command} <<'END_OF_EXAMPLE'\n${code}END_OF_EXAMPLE`
}

test('every page with tested examples has a scenario', t => {
  t.deepEqual(PAGES.filter(page => testedIn(page).length > 0).sort(), Object.keys(SCENARIOS).sort())
})

for (const [page, { before = '', after = '', prints }] of Object.entries(SCENARIOS))
  test.serial(`the examples of ${page} work`, async t => {
    const folder = await tempFolder(t)
    await symlink(join(CHECKOUT, 'docs'), join(folder, 'docs'))
    const port = await freePorts(2)
    const script = [FUNCTIONS, before, ...testedIn(page).map(scriptOf), after]
      .join('\n')
      .replaceAll(/\b800([01])\b/g, (_, offset) => String(port + Number(offset)))
    const env = {
      ...toolEnvironment(`http://127.0.0.1:${port}`),
      HOME: folder,
      NODE: process.execPath,
      MAIN: join(CHECKOUT, 'bin/tavola.js'),
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
    }
    const { exit, stdout, stderr } = launch(['bash', '-c', script], { cwd: folder, env })
    t.is((await exit).code, 0, stdout() + stderr())
    t.regex(stdout(), prints)
  })
