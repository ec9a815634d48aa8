/** The links, pages and npm scripts that the repository names exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { BENCHMARKS } from '../../scripts/choices/benchmarks.ts'
import { CAMPAIGNS } from '../../scripts/choices/campaigns.ts'
import type { Choices } from '../../scripts/choices/choice.ts'
import { SUITES } from '../../scripts/choices/suites.ts'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const IGNORED = /^(\.git|data|dist|lib|bench\/results)$|node_modules$|package-lock\.json$/
const TEXT = /\.(md|tsx?|js|json|yaml|tpl|txt)$|^(scripts|bin|\.ci)\//

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
const exists = (path: string) => existsSync(join(ROOT, path))
const prose = (page: string) => read(page).replaceAll(/^ *```.*?^ *```/gms, '')

function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap(entry => {
    const path = join(folder, entry.name)
    if (IGNORED.test(path)) return []
    if (entry.isDirectory()) return filesIn(path)
    return entry.isFile() && TEXT.test(path) ? [path] : []
  })
}

const FILES = filesIn('')
const PAGES = FILES.filter(path => path.endsWith('.md'))

/** Returns the anchors that GitHub gives to the headings of a page. */
function anchorsOf(page: string): string[] {
  const headings = [...prose(page).matchAll(/^#+ (.*)$/gm)].map(([, text]) => text!.toLowerCase())
  return headings.map(heading => heading.replaceAll(/[^\w -]/g, '').replaceAll(' ', '-'))
}

function linksOf(page: string): { target: string; anchor?: string }[] {
  const links = [...prose(page).matchAll(/\]\(([^):#\s]*)(?:#([^)]*))?\)/g)]
  return links.map(([, path, anchor]) => ({ target: path ? join(dirname(page), path) : page, anchor }))
}

/** Returns the matches of `pattern` in all files that `isValid` rejects. */
function invalidMentions(pattern: RegExp, isValid: (match: string[]) => boolean): string[] {
  return FILES.flatMap(file =>
    [...read(file).matchAll(pattern)].filter(match => !isValid(match)).map(([text]) => `${file}: ${text}`),
  )
}

test('every relative link leads to a file and a heading', t => {
  const broken = PAGES.flatMap(page =>
    linksOf(page)
      .filter(({ target, anchor }) => !exists(target) || (anchor && !anchorsOf(target).includes(anchor)))
      .map(({ target, anchor = '' }) => `${page}: ${target}#${anchor}`),
  )
  t.true(PAGES.length > 30)
  t.deepEqual(broken, [])
})

test('the index lists every page of the manual', t => {
  const listed = ['docs/README.md', ...linksOf('docs/README.md').map(({ target }) => target)]
  const unlisted = PAGES.filter(page => page.startsWith('docs/') && !listed.includes(page))
  t.deepEqual(unlisted, [])
})

test('every page that a source or message names exists', t => {
  const missing = invalidMentions(/(?<=[\s`'"(]|\.\.\/)docs\/[\w/-]+\.(md|ts)\b/g, ([path]) =>
    [path!, `scripts/${path}`].some(exists),
  )
  t.deepEqual(missing, [])
})

test('every script and choice that is named exists', t => {
  const { scripts } = JSON.parse(read('package.json'))
  const tables: Record<string, Choices> = { bench: BENCHMARKS, campaign: CAMPAIGNS, suite: SUITES }
  const unknown = invalidMentions(/npm run ([a-z][\w:-]*)(?: -- ([a-z][\w-]*))?/g, ([, script = '', name]) => {
    const choices = tables[script]
    return script in scripts && (!choices || !name || name in choices)
  })
  t.deepEqual(unknown, [])
})

test('the chart has the version of the package', t => {
  const { version } = JSON.parse(read('package.json'))
  t.true(read('helm/tavola/Chart.yaml').includes(`\nversion: ${version}\nappVersion: ${version}\n`))
})
