import type { PeerCard, PeerStatus } from '@dwcp/federation'
import type { Command } from '../../command.js'
import { answerWith, isUnknownOperation } from '../../connection/call.js'
import { type DryRunFlags, printDryRun } from '../../connection/dry-run.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import { addControlFlags, withControl } from '../../connection/reach-control.js'
import { usageError } from '../../errors.js'
import type { Output } from '../../terminal/output.js'
import { formatTable } from '../../terminal/table.js'
import { PEER_COLUMNS, peerCells } from './peer-text.js'

const NAMES_SHOWN = 20

export function addPeerCommand(program: Command): void {
  const peer = program
    .command('peer')
    .summary('link with other clusters')
    .description('Prints the card of this cluster, and lists its peers. Each side applies the card of the other with dwcp apply.')
  addControlFlags(peer.command('card'))
    .description(
      'Prints what another cluster applies to link with this one: its name, its authority and its addresses. None of it is secret.',
    )
    .action((flags: DirectoryFlags) => ask(flags, 'peer.card', printCard))
  addControlFlags(peer.command('list'))
    .description(
      'Lists the peers, with their free room, their prices, what they admit of this cluster, and the workloads that they export.',
    )
    .action((flags: DirectoryFlags) => ask(flags, 'peer.list', printPeers))
  addControlFlags(peer.command('reclaim'))
    .argument('<workload>')
    .description(
      'Resumes a paused workload that was offered to a cluster which is lost for good. Delete the card of that cluster first. If it runs the workload after all, both do.',
    )
    .dryRun()
    .action((workload: string, { dryRun, ...flags }: DirectoryFlags & DryRunFlags) =>
      ask(flags, 'peer.reclaim', dryRun ? printDryRun : (_answer, output) => printReclaimed(workload, output), { workload, dryRun }),
    )
}

function printReclaimed(workload: string, output: Output): void {
  output.tell(`${workload} resumes in this cluster`, { workload })
}

function ask(flags: DirectoryFlags, operation: string, print: (answer: unknown, output: Output) => void, args = {}): Promise<void> {
  return withControl(flags, async (control, output, caller) => {
    const answer = await caller.call(operation, args).catch(async (error: unknown) => {
      if (!isUnknownOperation(error)) throw error
      // This says so if the node has no control plane at all.
      await control.get()
      throw usageError('peers need certificates: start the members with --identity, and two or three of them with --federation')
    })
    print(answer, output)
  })
}

function printCard(answer: unknown, output: Output): void {
  const card = answerWith<PeerCard>(answer, 'name', 'authority', 'nodes')
  const text = (value: string): string => (/^(?!(true|false|null)$)[a-z][\w.-]*$/i.test(value) ? value : JSON.stringify(value))
  const lines = [
    'kind: peer',
    `name: ${text(card.name)}`,
    'nodes:',
    ...Object.entries(card.nodes).map(([id, address]) => `  ${text(id)}: ${text(address)}`),
    'authority: |',
    ...(card.authority.match(/.+/g)?.map((line) => `  ${line}`) ?? []),
    `# ${card.name} can run nothing in the cluster that applies this card, until a quota is added:`,
    '# quota: { workloads: 10, cpu: 4, memory: 8GiB }',
  ]
  output.tell(lines, card)
}

function printPeers(answer: unknown, output: Output): void {
  const list = answerWith<{ readonly peers: readonly PeerStatus[] }>(answer, 'peers')
  const rows = list.peers.map((peer) => [peer.name, peer.isLinked ? 'linked' : 'unlinked', ...peerCells(peer)])
  const titles = ['Peer', 'State', ...PEER_COLUMNS].map((title) => title.toUpperCase())
  output.lines(rows.length === 0 ? ['no card was applied: see dwcp help peer'] : formatTable(titles, rows))
  for (const { isLinked, name, why, workloads = [] } of list.peers) {
    const names = workloads.slice(0, NAMES_SHOWN).map((one) => `${one.name}${one.isRunning ? '' : ' (not running)'}`)
    const rest = workloads.length > NAMES_SHOWN ? ', and more that --json lists' : ''
    if (names.length > 0) output.line(`${name} exports ${names.join(', ')}${rest}`)
    if (!isLinked) output.line(output.palette.yellow(`${name} is not linked: ${why}`))
  }
  output.record(list)
}
