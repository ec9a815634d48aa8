/** Replaces the text between the markers `<!-- figures: NAME -->` and `<!-- end of figures -->` of a page. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** `plots` maps the names of files in docs/images to their SVG. */
export type Section = { text: string; plots?: Record<string, string> }

const END = '<!-- end of figures -->'

export class Pages {
  readonly #checkout: string

  constructor(checkout: string) {
    this.#checkout = checkout
  }

  writeSection(name: string, { text, plots = {} }: Section): void {
    console.log(`\n${text}\n`)
    for (const [file, svg] of Object.entries(plots)) writeFileSync(join(this.#checkout, 'docs/images', file), svg)
    const path = join(this.#checkout, 'docs/reference/performance.md')
    writeFileSync(path, withFigures(readFileSync(path, 'utf8'), name, text))
  }
}

/** Errors: the page lacks a marker. */
export function withFigures(page: string, name: string, text: string): string {
  const marker = `<!-- figures: ${name} -->`
  const start = page.indexOf(marker)
  const end = page.indexOf(END, start)
  if (start < 0 || end < 0) throw new Error(`the page lacks ${marker} or its end`)
  return `${page.slice(0, start)}${marker}\n\n${text}\n\n${page.slice(end)}`
}
