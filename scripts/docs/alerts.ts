/** Generates the Prometheus rules of the status's problems from their declarations, and alerts.md from all rules. */
import { readFileSync } from 'node:fs'
import { parse, stringify } from 'yaml'
import { PROBLEM_REASONS, type ProblemReason, REASONS, reasonOf } from '../../server/cluster/state/problems/reasons.ts'

type Rule = {
  alert: string
  expr: string
  for?: string
  labels: { severity: string }
  annotations: { summary: string; action: string; problem?: string }
}

const INTRODUCTION = `# Alerts

The chart installs these Prometheus alerts with \`monitoring.rules.enabled=true\`. Outside Kubernetes, load
\`helm/tavola/rules/tavola.yaml\` and name the scrape job \`tavola\`. They use these [metrics](metrics.md).
\`npm run docs\` generates this page from the rules. Set \`monitoring.rules.runbookUrl\` to its address to link the alerts.`

const GENERATED = '      # The following alerts are generated from server/cluster/state/problems/.\n'

export const RULES = new URL('../../helm/tavola/rules/tavola.yaml', import.meta.url)

/** Returns the chart's file of rules with a new generated part. */
export function alertRules(): string {
  const [written] = readFileSync(RULES, 'utf8').split(GENERATED)
  const generated = stringify(PROBLEM_REASONS.map(ruleOf), { lineWidth: 114 })
  return written + GENERATED + generated.replaceAll(/^(?=.)/gm, '      ')
}

function ruleOf(problem: ProblemReason): Rule {
  const { alert, summary, action } = REASONS[problem]
  const { name = `Tavola${problem}`, expr = `max(tavola_problems{reason="${problem}"}) > 0`, severity } = alert
  return { alert: name, expr, for: alert.for, labels: { severity }, annotations: { problem, summary, action } }
}

export function alertsPage(): string {
  const { groups } = parse(alertRules()) as { groups: { rules: Rule[] }[] }
  return `${[INTRODUCTION, ...groups.flatMap(({ rules }) => rules.flatMap(section))].join('\n\n')}\n`
}

function section({ alert, expr, for: duration, labels, annotations }: Rule): string[] {
  const summary = annotations.summary.replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, '`<$1>`')
  return [
    `## ${alert}`,
    wrap(`${summary} Severity: ${labels.severity}${duration ? `, after ${duration}` : ''}.`),
    ['```promql', wrap(expr), '```'].join('\n'),
    wrap(annotations.action + (annotations.problem ? ` ${reportOf(annotations.problem)}` : '')),
  ]
}

function reportOf(problem: string): string {
  const condition = reasonOf(problem)?.reportedWhen
  return `The status reports it as \`${problem}\`${condition ? ` when ${condition}` : ''}.`
}

function wrap(text: string): string {
  return text.replaceAll(/(.{1,120})(?: |$)/g, '$1\n').trimEnd()
}
