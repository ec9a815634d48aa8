/** Writes the generated parts of the documentation: `npm run docs`. */
import { readFileSync, writeFileSync } from 'node:fs'
import { alertRules, alertsPage, RULES } from './alerts.ts'
import { REFERENCE_PAGES, regenerate } from './reference.ts'

for (const [url, generate] of REFERENCE_PAGES) writeFileSync(url, regenerate(readFileSync(url, 'utf8'), generate()))
writeFileSync(RULES, alertRules())
writeFileSync(new URL('../../docs/reference/alerts.md', import.meta.url), alertsPage())
