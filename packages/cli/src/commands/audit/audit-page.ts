import type { AuditCheck, AuditEvidence } from '@dwcp/control/internal'
import { harmless } from '../../terminal/harmless.js'

const STYLE = `body { font: 15px/1.5 system-ui, sans-serif; color: #1c2430; background: #fff; max-width: 62em; margin: 2em auto; padding: 0 1em }
table { border-collapse: collapse; width: 100% }
th, td { text-align: left; vertical-align: top; padding: .4em .6em; border-bottom: 1px solid #d5dae1 }
h2 { font-size: 1.15em; margin: 1.6em 0 0; break-after: avoid }
section p, ul { margin: .3em 0 }
li { overflow-wrap: anywhere }
.passed { color: #14692e } .failed { color: #b3261e; font-weight: 600 }`

const text = (value: string): string => harmless(value).replaceAll(/[&<>"']/g, (one) => `&#${one.charCodeAt(0)};`)
const resultOf = ({ problems }: AuditCheck): string =>
  problems.length === 0 ? '<span class="passed">✓ passed</span>' : '<span class="failed">✗ failed</span>'

/** One page that loads nothing and runs nothing, so that it can be mailed, printed and kept. */
export function auditPage({ checks, cluster, hasPassed, node, time }: AuditEvidence): string {
  const failed = checks.filter(({ problems }) => problems.length > 0).length
  const standards = Object.keys(checks[0]?.controls ?? {})
  const rows = checks.map((check) => {
    const cells = standards.map((standard) => `<td>${check.controls[standard]?.map(text).join('<br>')}</td>`)
    return `<tr><th scope="row"><a href="#${text(check.name)}">${text(check.name)}</a></th><td>${resultOf(check)}</td>${cells.join('')}</tr>`
  })
  const sections = checks.map((check) => {
    const items = [
      ...check.problems.map((one) => `<li class="failed">✗ ${text(one)}</li>`),
      ...check.facts.map((one) => `<li>${text(one)}</li>`),
    ]
    return `<section id="${text(check.name)}"><h2>${text(check.name)}: ${resultOf(check)}</h2>
<p><b>What was checked:</b> ${text(check.claim)}</p><ul>${items.join('\n')}</ul></section>`
  })
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="content-security-policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Audit report of ${text(cluster)}, ${text(time)}</title><style>${STYLE}</style>
<h1>Audit report of the cluster ${text(cluster)}</h1>
<p class="${hasPassed ? 'passed' : 'failed'}">${hasPassed ? `All ${checks.length} checks have passed` : `${failed} of ${checks.length} checks have failed`}.</p>
<p>The DWCP node ${text(node)} collected these facts at ${text(time)}. Each check is evidence for the controls in its row, and fulfils none by itself.
The report is no certificate. ISO 27001 means Annex A of the edition of 2022, and HIPAA means 45 CFR.</p>
<table><tr>${['check', 'result', ...standards].map((title) => `<th scope="col">${text(title)}</th>`).join('')}</tr>
${rows.join('\n')}</table>
${sections.join('\n')}
</html>
`
}
