/** Generates alerts.md from the chart's Prometheus rules. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

type Rule = {
  alert: string
  expr: string
  for?: string
  labels: { severity: string }
  annotations: { summary: string; action: string; problem?: string }
}

const INTRODUCTION = `# Alerts

The chart installs these Prometheus alerts with \`monitoring.rules.enabled=true\`. Outside Kubernetes, load
\`helm/tavola/rules/tavola.yaml\` and name the scrape job \`tavola\`. [Monitoring](../operate/monitoring.md) describes the metrics.
\`npm run docs\` generates this page from the rules. Set \`monitoring.rules.runbookUrl\` to its address to link the alerts.`

export function alertsPage(): string {
  const text = readFileSync(new URL('../../helm/tavola/rules/tavola.yaml', import.meta.url), 'utf8')
  const { groups } = parse(text) as { groups: { rules: Rule[] }[] }
  return `${[INTRODUCTION, ...groups.flatMap(({ rules }) => rules.flatMap(section))].join('\n\n')}\n`
}

function section({ alert, expr, for: duration, labels, annotations }: Rule): string[] {
  const summary = annotations.summary.replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, '`<$1>`')
  return [
    `## ${alert}`,
    wrap(`${summary} Severity: ${labels.severity}${duration ? `, after ${duration}` : ''}.`),
    ['```promql', wrap(expr), '```'].join('\n'),
    wrap(annotations.action + (annotations.problem ? ` The status reports it as \`${annotations.problem}\`.` : '')),
  ]
}

function wrap(text: string): string {
  return text.replaceAll(/(.{1,120})(?: |$)/g, '$1\n').trimEnd()
}
