import type { Command } from '../../command.js'

export function addTelemetryCommand(program: Command): void {
  const telemetry = program
    .command('telemetry')
    .summary('print the alert rules and the dashboard for the metrics of nodes')
    .description('Prints what Prometheus and Grafana need to watch nodes that run with --api.')
  telemetry
    .command('rules')
    .description('print the alert rules, as a rule file of Prometheus')
    .action(async () => void process.stdout.write((await import('@dwcp/telemetry')).alertRules()))
  telemetry
    .command('dashboard')
    .description('print the dashboard, as JSON that Grafana imports')
    .action(async () => void process.stdout.write((await import('@dwcp/telemetry')).grafanaDashboard()))
}
