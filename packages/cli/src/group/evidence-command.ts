import type { Evidence } from '@dwcp/core/consensus'
import type { Command } from 'commander'
import { outputFor } from '../output.js'
import { readText } from '../security/text-files.js'

export function addEvidenceCommand(cluster: Command): void {
  cluster
    .command('check-proof')
    .description('Checks a proof that a member has lied, without the group. "dwcp cluster status --json" has the proofs and the keys.')
    .argument('<file>', 'the proof in base64; - reads standard input')
    .option('--json', 'print one JSON object')
    .action(async (file: string, { json }: { readonly json?: boolean }) => {
      const { checkEvidence } = await import('@dwcp/core/consensus')
      const evidence = checkEvidence((await readText(file, 'check-proof')).trim())
      const output = outputFor(json)
      output.line(evidenceText(evidence))
      output.line(`This holds if ${evidence.key} was its key in the cluster "${evidence.cluster}".`)
      output.record(evidence)
    })
}

export const evidenceText = ({ epoch, kind, member }: Evidence): string =>
  `${member} has lied: in epoch ${epoch} it signed two ${kind} messages that contradict each other`
