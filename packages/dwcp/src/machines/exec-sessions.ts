import { randomUUID } from 'node:crypto'
import { type Clock, DwcpError, type HostedWorkload, type NodeId, type WorkloadId } from '@dwcp/interface'

type Orders = NonNullable<HostedWorkload['orders']>

interface Session {
  readonly workload: WorkloadId
  /** Absent while the command starts. */
  orders?: Orders
  lease?: Disposable
}

/** How long a command outlasts the last call about it. */
export const LEASE_MS = 30_000
/** Each may hold 3 MiB of the node's memory. */
const MAX_COMMANDS = 32

/** The name of a session begins with that of its node. */
export const nodeOfSession = (session: string): NodeId => session.slice(0, session.lastIndexOf('/'))

/** The commands of `exec` that were started on this node. They stay here when their machine moves. */
export class ExecSessions implements Disposable {
  readonly #self: NodeId
  readonly #clock: Clock
  readonly #sessions = new Map<string, Session>()

  constructor(self: NodeId, clock: Clock) {
    this.#self = self
    this.#clock = clock
  }

  /** @returns the name of the session, which nobody can guess. @throws `ERR_WORKLOAD_LIMIT` */
  async open(workload: WorkloadId, start: () => Promise<Orders>): Promise<string> {
    if ([...this.#sessions.values()].filter((other) => other.workload === workload).length >= MAX_COMMANDS)
      throw new DwcpError('ERR_WORKLOAD_LIMIT', `${workload} runs ${MAX_COMMANDS} commands already: end one first`, { retryable: true })
    const name = `${this.#self}/${randomUUID()}`
    const session: Session = { workload }
    this.#sessions.set(name, session)
    try {
      session.orders = await start()
    } catch (error) {
      this.#sessions.delete(name)
      throw error
    }
    this.#renew(name, session)
    return name
  }

  /** Gives a command one of its orders. @throws `ERR_CORE_OPERATION` if the session is over */
  async tell(order: string, args: { readonly session: string }, signal: AbortSignal): Promise<unknown> {
    if (order === 'exec.close') return this.#close(args.session)
    const session = this.#sessions.get(args.session)
    const carryOut = session?.orders?.[order]
    if (session === undefined || carryOut === undefined) {
      const why = `it was closed, nobody has asked about it for ${LEASE_MS / 1000} s, or the node has restarted`
      throw new DwcpError('ERR_CORE_OPERATION', `${this.#self} no longer has this command, so its outcome is not known: ${why}`)
    }
    this.#renew(args.session, session)
    return carryOut(args, signal)
  }

  [Symbol.dispose](): void {
    for (const name of this.#sessions.keys()) this.#close(name)
  }

  #renew(name: string, session: Session): void {
    session.lease?.[Symbol.dispose]()
    session.lease = this.#clock.after(LEASE_MS, () => this.#close(name))
  }

  #close(name: string): null {
    const { lease, orders } = this.#sessions.get(name) ?? {}
    this.#sessions.delete(name)
    lease?.[Symbol.dispose]()
    void orders?.['exec.close']?.({}, new AbortController().signal)
    return null
  }
}
