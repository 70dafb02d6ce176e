import { protocolError } from '@dwcp/base/moves'
import type { Lanes, MessageTransport, NodeId, ReceiveRun } from '@dwcp/interface'
import { openPipe, type Pipe, pipeBackend } from '@dwcp/native-rdma/internal/pipe'

/** The name of the lanes of a link. Only its owner knows the token. */
export const lanesOf = (token: number): string => `keeper ${token}`

/**
 * The end of the pipes of one name on a replica, or on a node that writes a backup. The owner opens new lanes for each checkpoint that
 * needs them.
 */
export class CopyLanes implements Disposable {
  #waiting: Disposable | undefined
  #lanes: Lanes | undefined
  #pipe: Pipe | undefined

  constructor(transport: MessageTransport, owner: NodeId, name: string) {
    const wait = (): void => {
      this.#waiting = transport.receiveLanes?.(owner, name, (lanes) => {
        this[Symbol.dispose]()
        this.#lanes = lanes
        wait()
      })
    }
    if (pipeBackend().kind === 'native') wait()
  }

  /** Whether a run has begun on the present lanes. */
  get isUsed(): boolean {
    return this.#pipe !== undefined
  }

  readonly receive: ReceiveRun = async (sinkFor) => {
    const lanes = this.#lanes
    const sink = lanes && (await sinkFor(lanes.each.length))
    if (lanes === undefined || sink === undefined || lanes !== this.#lanes) throw protocolError('a run of the pipe has no lanes')
    this.#pipe ??= openPipe(lanes)
    return this.#pipe.receive(sink)
  }

  /** Closes the present lanes, and makes their run fail. */
  release(): void {
    this.#pipe?.[Symbol.dispose]()
    this.#lanes?.[Symbol.dispose]()
    this.#pipe = undefined
    this.#lanes = undefined
  }

  [Symbol.dispose](): void {
    this.#waiting?.[Symbol.dispose]()
    this.release()
  }
}
