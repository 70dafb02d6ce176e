import { METRICS } from './metrics.js'

/** The link to a heading of the page on troubleshooting. */
export const linkTo = (section: string): string =>
  `operating/troubleshooting.md#${section
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-')}`

/** Returns the alert rules as a rule file of Prometheus. The annotation `runbook` of each names its section of the manual. */
export function alertRules(): string {
  const rules = METRICS.flatMap(({ alerts = [] }) => alerts).map(
    (alert) => `      - alert: ${alert.name}
        expr: ${JSON.stringify(alert.query)}
        for: ${alert.for}
        labels:
          severity: ${alert.severity}
        annotations:
          summary: ${JSON.stringify(alert.summary)}
          runbook: docs/${linkTo(alert.section)}
`,
  )
  return `groups:\n  - name: dwcp\n    rules:\n${rules.join('')}`
}
