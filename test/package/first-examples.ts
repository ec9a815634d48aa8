/** Turns the first example of each page in docs/use/ into a shell script, and says what it must print. */
import assert from 'node:assert/strict'
import { AWS } from '../clients/tools.ts'
import { type Example, examplesOf, PAGES, textOf } from '../helpers/manual.ts'

export const PAGES_FOR_USERS = PAGES.filter(page => page.startsWith('docs/use/') && examplesOf(page).length > 0).sort()

/** Its example is two settings within the reader's own Java program. */
export const NOT_RUN = ['docs/use/clients.md']

const scan = (table: string) => `echo 'SELECT * FROM "${table}"' | tavola sql`

/** `after` prints the example's results, and the whole output must match `prints`. */
export const FIRST_EXAMPLES: Record<string, { after?: string; prints: RegExp }> = {
  'docs/use/access.md': { prints: /"Account": "123456789012"/ },
  'docs/use/bulk-puts.md': {
    after: `until ${scan('orders')} | grep 35; do (( SECONDS < 200 )); sleep 0.2; done`,
    prints: /BulkOperationArn/,
  },
  'docs/use/capacity.md': { prints: /tavola_throttle_causes_total/ },
  'docs/use/files.md': { after: scan('orders-copy'), prints: /"total".*35/ },
  'docs/use/moving.md': { after: scan('orders-2'), prints: /"total".*7/ },
  'docs/use/streams.md': { prints: /"UUID"/ },
  'docs/use/templates.md': { after: `cat tables.yaml; ${scan('Songs')}`, prints: /kind: Table/ },
  'docs/use/timeouts.md': { prints: /TableNames: \[\]/ },
  'docs/use/undo.md': { after: scan('orders'), prints: /The revert is complete.*"total".*7/s },
  'docs/use/vector-search.md': { prints: /IndexName: 'Similar'/ },
}

/**
 * Blocks without text between them form one example. With an `endpoint`, the script begins with the variables of the
 * manual's index, and that endpoint replaces the default one and the reader's installation.
 */
export function firstExampleOf(page: string, endpoint?: string): string {
  const blocks = /(^```\w.*?^```\n+)+/ms.exec(textOf(page))![0].match(/^```\w/gm)!.length
  const example = examplesOf(page).slice(0, blocks).map(scriptOf)
  if (endpoint === undefined) return ['set -euo pipefail', ...example].join('\n')
  const script = ['set -euo pipefail', examplesOf('docs/README.md')[0]!.code, functionsFor(endpoint), ...example]
    .join('\n')
    .replaceAll(/http:\/\/127\.0\.0\.1:800[01]\b|https:\/\/tavola\.example\.com/g, endpoint)
  for (const [url] of script.matchAll(/https?:\/\/[\w.:-]+/g))
    assert.equal(url, endpoint, `${page} names another server`)
  return script
}

/** These functions keep the commands off the default port, and an old AWS CLI away from AWS. */
function functionsFor(endpoint: string): string {
  return `
aws() { ${AWS} "$@" --endpoint-url ${endpoint}; }
tavola() {
  case $* in
    copy* | convert*.yaml) command tavola "$@" ;;
    *) command tavola "$@" --api ${endpoint} ;;
  esac
}`
}

/** JavaScript is saved if it begins with a comment that names its file, and is run otherwise. */
function scriptOf({ language, code }: Example): string {
  if (language === 'sh') return code
  assert.equal(language, 'js')
  const file = /^\/\/ (\S+)\n/.exec(code)?.[1]
  return `${file ? `cat > ${file}` : 'node --input-type=module'} <<'END_OF_EXAMPLE'\n${code}END_OF_EXAMPLE`
}
