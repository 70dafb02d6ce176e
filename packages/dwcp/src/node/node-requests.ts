import type { HostedWorkload, NodeId, WorkloadId } from '@dwcp/interface'
import { serveStatements } from '../certificates/client-statements.js'
import { membersOf } from '../certificates/group-members.js'
import { NodeClient } from '../client/node-client.js'
import type { Requester } from '../client/requester.js'
import { hasStatements } from '../links/statement-store.js'
import { ProgramErrors } from '../workloads/program-errors.js'
import { MAX_STANDBYS } from '../workloads/request-messages.js'
import { openRequestServer, type RequestServer } from '../workloads/request-server.js'
import type { FleetParts } from './node-fleet.js'
import type { NodeContext, Runtime } from './runtime.js'
import { watchSleepers } from './watch-sleepers.js'

/** Answers the clients of this node's workloads from now on. @returns the node's own client. */
export function serveRequests(context: NodeContext, runtime: Runtime, { locate, statuses, view }: FleetParts): Requester {
  const { clock, closing, counter, group, network, options, own, rights, rules, warnings } = context
  const { durable, migrator, ownership, phases, queue, table } = runtime
  const { peers, transport } = network
  /** Whether the fleet knows better than this node's record, which says that a workload is on `owner`. */
  const isOutdated = (workload: WorkloadId, owner: NodeId): boolean =>
    !view.isAlive(owner) && view.holders(workload).some(({ node }) => node !== owner)
  const errors = new ProgramErrors((workload) => table.find(workload), clock)
  own(warnings.add(() => errors.problems()))
  const loaded = (): HostedWorkload[] => table.names().flatMap((id) => table.find(id) ?? [])
  own(warnings.add(() => counter.meters.problems(loaded())))
  void counter.meters.run(loaded, closing, (id) => table.status(id).durable?.condition === 'held up')
  const client = own(new NodeClient(network, { server: () => server, clock }))
  const server: RequestServer = own(
    openRequestServer({
      transport,
      clock,
      counter,
      errors,
      authorize: (from) => rights.require(from, 'request'),
      onReply: (from, message) => client.onReply(from, message),
      onSought: watchSleepers(context, runtime, view),
      markOf: (workload) => durable.current?.markOf(workload),
      showMark: (workload, mark) => durable.current?.showMark(workload, mark),
      find: (workload) => {
        const local = table.answering(workload)
        if (local === undefined) queue.hurry(workload)
        return local
      },
      location: (workload) => {
        const there = table.location(workload)
        return there && isOutdated(workload, there.owner) ? undefined : there
      },
      search: locate,
      whyNotOne: (name) => rules.whyNotOne(name),
      isLost: (workload) => statuses.lost(workload).length > 0,
      incoming: (workload) => migrator.arrival(workload),
      migratingTo: (workload) => migrator.destination(workload),
      address: (node) => peers.lookup(node)[0],
      homes: (node) =>
        peers.homes(node).flatMap((name) => {
          const [known] = name === transport.self ? [network.advertised.address] : peers.lookup(name)
          return known === undefined ? [] : [{ name, address: { host: known.host, port: known.port } }]
        }),
      standbys: (workload) => {
        if (!table.isDurable(workload)) return undefined
        const connected = peers.nodes().filter((peer) => network.isConnected(peer))
        return [...(ownership.known(workload)?.keepers ?? []), ...(group ? membersOf(group.group) : []), ...connected]
      },
      contacts: () =>
        (group ? membersOf(group.group) : view.alive())
          .filter((name) => name !== transport.self && view.isAlive(name) && !view.metadata(name)?.isHidden)
          .slice(0, MAX_STANDBYS)
          .flatMap((name) => {
            const known = view.member(name)?.address
            return known === undefined ? [] : [{ name, address: { host: known.host, port: known.port } }]
          }),
      ownership,
      isAgreed: group !== undefined,
    }),
  )
  network.serveClients((session) => {
    if (hasStatements(options.trust)) serveStatements(session, options.trust)
    server.serve(session)
  })
  // Clients are told as soon as the workload runs on its new node. Those that were not are told when the migration is over.
  phases.follow(({ workload, phase }) => (phase === undefined || phase === 'done') && server.notifyMoved(workload))
  view.changes.follow(({ kind }) => kind === 'nodes' && server.notifyContacts())
  return client.requester
}
