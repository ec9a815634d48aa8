/** The metrics that the chart's alerts and dashboard use, by the kind of process that must provide samples. */
import { readFileSync } from 'node:fs'

const text = ['rules/tavola.yaml', 'dashboards/tavola.json']
  .map(path => readFileSync(new URL(`../../helm/tavola/${path}`, import.meta.url), 'utf8'))
  .join('\n')
const names = [...new Set(text.match(/\b(?:tavola|process|nodejs)_\w+/g))]

export const OPERATOR_METRICS = names.filter(name => name.startsWith('tavola_operator_'))
export const CLUSTER_METRICS = names.filter(name => !OPERATOR_METRICS.includes(name))
