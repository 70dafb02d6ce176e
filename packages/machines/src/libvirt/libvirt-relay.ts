import { randomBytes } from 'node:crypto'
import { once, setMaxListeners } from 'node:events'
import { statSync } from 'node:fs'
import { chmod, rm } from 'node:fs/promises'
import { createServer, type Socket } from 'node:net'
import { resolve } from 'node:path'
import { checkFunction, checkObject, checkSignal, checkString, LinkedAbort, messageOf, onAbort, unlessAborted } from '@dwcp/base'
import { closedError, createRequestClient, MAX_FRAME_BYTES, readFrames } from '@dwcp/base/moves'
import {
  type Clock,
  type Digest,
  DwcpError,
  type EncoderStats,
  type IncomingObject,
  isDwcpError,
  type MessageTransport,
  type NodeId,
  type Principal,
  type RequestClient,
  type StateCodec,
  systemClock,
} from '@dwcp/interface/internal'
import { receiveMemory, sendMemory } from './memory-stream.js'
import {
  baselineName,
  MAX_HEADER_BYTES,
  parseHeader,
  parseQuestion,
  parseWelcome,
  QUESTION_CHANNEL,
  STREAM_CHANNEL,
  socketPath,
  type Welcome,
} from './relay-messages.js'
import { connectToQemu, feedSocket, sendSocket } from './socket-tunnel.js'

/** What a {@link LibvirtRelay} works with. */
export interface LibvirtRelayOptions {
  /** The one directory in which this node makes and opens sockets. Whoever may enter it can use them. */
  readonly directory: string
  readonly transport: MessageTransport
  readonly codec: StateCodec
  /** Throw to refuse a peer, whose stream would reach the loader of a QEMU on this host. */
  readonly admit: (from: Principal) => Promise<void>
  readonly clock?: Clock
}

/** The sockets for one migration: `--migrateuri` and `--disks-uri` of `virsh migrate`. */
export interface LibvirtSockets {
  readonly memory: string
  readonly disks: string
  /** The target's directory of sockets. libvirt uses one path on both hosts, so it must be that of the two sockets. */
  readonly targetDirectory: string
}

/** How much of a domain has been sent. */
export interface LibvirtProgress {
  /** Memory, before and after it was encoded. Pages of zeros are not counted. */
  readonly rawBytes: number
  readonly wireBytes: number
  /** What QEMU has written to the disks of the target. It is sent as it is. */
  readonly diskBytes: number
}

/** What was carried for a domain. Only libvirt knows whether it runs on the target, and how long it stood still. */
export interface LibvirtReport extends LibvirtProgress {
  readonly domain: string
  readonly from: NodeId
  readonly to: NodeId
  readonly digest: Digest
  readonly encoding: EncoderStats
}

/** How to follow and cancel {@link LibvirtRelay.carry}. */
export interface CarryOptions {
  /** Called when the sockets listen. Start libvirt's migration then. */
  readonly onReady: (sockets: LibvirtSockets) => void
  readonly onProgress?: (progress: LibvirtProgress) => void
  /** Cuts the connections, upon which libvirt keeps the domain on its source. Abort it if libvirt fails before it connects. */
  readonly signal?: AbortSignal
}

const ASK_MS = 10_000
/** How long QEMU gets to close the connections of its disks after the memory has arrived. */
const LINGER_MS = 5_000
/** What the longest path of a unix socket leaves for the directory. */
const MAX_DIRECTORY_BYTES = 80

/** Carries the migrations of libvirt's domains between nodes. libvirt starts the target, stops the guest and decides where it runs. */
export class LibvirtRelay implements Disposable {
  readonly #options: LibvirtRelayOptions
  readonly #directory: string
  readonly #questions: RequestClient
  readonly #receiver: Disposable
  readonly #closing = new AbortController()
  /** The connections for disks that wait for the target's replies. */
  readonly #unanswered = new Map<string, Socket>()

  /** It answers its peers from now on. @throws `ERR_MIGRATION_LIBVIRT` if the directory cannot be used. */
  constructor(options: LibvirtRelayOptions) {
    checkObject('options', options, 'admit')
    checkString('directory', options.directory)
    const { transport, clock = systemClock } = options
    this.#options = options
    this.#directory = resolve(options.directory)
    // virsh takes the path inside a URI.
    if (!/^[\w./-]+$/.test(this.#directory) || this.#directory.length > MAX_DIRECTORY_BYTES)
      throw libvirtError(`${this.#directory} cannot hold libvirt's sockets: use up to ${MAX_DIRECTORY_BYTES} letters, digits and ._-/`)
    if (statSync(this.#directory, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw libvirtError(`${this.#directory} is no directory: make it, so that only this node and libvirt's QEMU can use it`)
    setMaxListeners(0, this.#closing.signal)
    this.#questions = createRequestClient({
      transport,
      channel: QUESTION_CHANNEL,
      clock,
      answer: (_from, body, principal) => this.#welcome(principal, body),
    })
    this.#receiver = transport.receiveObject(STREAM_CHANNEL, (from, object) => this.#receive(from, object))
  }

  /**
   * Opens the sockets for one migration of a domain, and carries what libvirt sends to them. Resolves when the target's QEMU has it all.
   * @throws `ERR_MIGRATION_REFUSED`, `ERR_MIGRATION_LIBVIRT`, `ERR_MIGRATION_UNSUPPORTED` for a stream with unknown parts, `signal.reason`.
   */
  async carry(domain: string, to: NodeId, options: CarryOptions): Promise<LibvirtReport> {
    checkString('domain', domain)
    checkString('to', to)
    checkObject('options', options, 'onReady')
    if (options.onProgress !== undefined) checkFunction('onProgress', options.onProgress)
    checkSignal(options.signal)
    const { transport, codec, clock = systemClock } = this.#options
    using ending = new LinkedAbort(options.signal, this.#closing.signal)
    const { signal } = ending
    setMaxListeners(0, signal)
    const { directory: targetDirectory, have } = await this.#ask(domain, to, signal)
    const token = randomBytes(8).toString('hex')
    const sockets = { memory: socketPath(this.#directory, token, 'memory'), disks: socketPath(this.#directory, token, 'disks') }
    let progress: LibvirtProgress = { rawBytes: 0, wireBytes: 0, diskBytes: 0 }
    const report = (news: Partial<LibvirtProgress>): void => {
      progress = { ...progress, ...news }
      options.onProgress?.(progress)
    }
    const memory = Promise.withResolvers<Socket>()
    const disks: Promise<void>[] = []
    const onDisk = (socket: Socket): void => {
      const key = replyKey(to, token, disks.length)
      this.#unanswered.set(
        key,
        socket.once('close', () => this.#unanswered.delete(key)),
      )
      const onBytes = (bytes: number): void => report({ diskBytes: progress.diskBytes + bytes })
      const sent = sendSocket(socket, { kind: 'disks', token, connection: disks.length }, { transport, to, signal }, onBytes)
      // Once the memory is under way, libvirt alone judges what a lost connection means.
      disks.push(sent.catch((error: unknown) => void (progress.rawBytes === 0 && ending.abort(error))))
    }
    try {
      await Promise.all([listen(sockets.memory, signal, false, memory.resolve), listen(sockets.disks, signal, true, onDisk)])
      options.onReady({ ...sockets, targetDirectory })
      const onProgress = ({ rawBytes, wireBytes }: EncoderStats): void => report({ rawBytes, wireBytes })
      const socket = await unlessAborted(signal, memory.promise)
      const sent = await unlessAborted(signal, sendMemory(socket, { transport, codec, to, token, domain, have, signal, onProgress }))
      ending.abortAfter(clock, LINGER_MS, () => undefined)
      await unlessAborted(signal, Promise.all(disks)).catch(() => undefined)
      return { domain, from: transport.self, to, ...progress, ...sent }
    } finally {
      ending.abort()
      this.#questions.request(to, { domain, over: token }, { timeoutMs: ASK_MS }).catch(() => undefined)
    }
  }

  [Symbol.dispose](): void {
    this.#receiver[Symbol.dispose]()
    this.#questions[Symbol.dispose]()
    this.#closing.abort(closedError())
  }

  async #ask(domain: string, to: NodeId, signal: AbortSignal): Promise<Welcome> {
    const answer = await this.#questions.request(to, { domain }, { timeoutMs: ASK_MS, signal }).catch((cause: unknown) => {
      if (!isDwcpError(cause, 'ERR_MIGRATION_UNANSWERED')) throw cause
      throw libvirtError(`${to} does not answer for libvirt: it must run, and have a directory for libvirt's sockets`, cause)
    })
    const welcome = parseWelcome(answer)
    if (welcome === undefined) throw new DwcpError('ERR_MIGRATION_PROTOCOL', `${to} sent an answer that this version does not know`)
    return welcome
  }

  async #welcome(from: Principal, body: unknown): Promise<Welcome> {
    await this.#options.admit(from)
    const question = parseQuestion(body)
    if (question === undefined) throw new DwcpError('ERR_MIGRATION_PROTOCOL', 'this version does not know this question about a domain')
    const { over } = question
    // A QEMU that libvirt ends leaves its sockets behind.
    if (over !== undefined)
      for (const kind of ['memory', 'disks'] as const) await rm(socketPath(this.#directory, over, kind), { force: true })
    return { directory: this.#directory, have: this.#options.codec.baselines(baselineName(question.domain)) }
  }

  async #receive(principal: Principal, { stream }: IncomingObject): Promise<void> {
    const from = principal.nodeId
    const { admit, codec, transport } = this.#options
    const { signal } = this.#closing
    const frames = readFrames(stream, MAX_FRAME_BYTES, MAX_HEADER_BYTES)
    const first = await frames.next()
    const header = first.done ? undefined : parseHeader(first.value)
    if (header === undefined) throw new DwcpError('ERR_MIGRATION_PROTOCOL', 'this version does not know the header of this stream')
    if (header.kind === 'replies') {
      const key = replyKey(from, header.token, header.connection)
      const socket = this.#unanswered.get(key)
      if (socket === undefined) throw new DwcpError('ERR_MIGRATION_CANCELLED', 'the connection for these replies has ended')
      this.#unanswered.delete(key)
      return feedSocket(socket, frames)
    }
    await admit(principal)
    const path = socketPath(this.#directory, header.token, header.kind)
    const socket = await connectToQemu(path, transport.self, signal)
    if (header.kind === 'memory') return receiveMemory(socket.resume(), frames, { codec, ...header })
    // A failure of either direction ends the socket, and with it the other one.
    sendSocket(socket, { ...header, kind: 'replies' }, { transport, to: from, signal }).catch(() => undefined)
    return feedSocket(socket, frames)
  }
}

/** Listens until the signal aborts, which also ends the connections and removes the file. */
async function listen(path: string, signal: AbortSignal, allowHalfOpen: boolean, onConnection: (socket: Socket) => void): Promise<void> {
  const server = createServer({ allowHalfOpen }, (socket) => {
    socket.on('error', () => undefined)
    onAbort(signal, () => socket.destroy())
    onConnection(socket)
  })
  try {
    await once(server.listen(path), 'listening')
    onAbort(signal, () => server.close())
    // QEMU may run as another user. The permissions of the directory decide who gets here.
    await chmod(path, 0o666)
  } catch (cause) {
    signal.throwIfAborted()
    throw libvirtError(`${path} cannot be opened for libvirt: ${messageOf(cause)}`, cause)
  }
}

const replyKey = (peer: NodeId, token: string, connection: number): string => JSON.stringify([peer, token, connection])

const libvirtError = (message: string, cause?: unknown): DwcpError =>
  new DwcpError('ERR_MIGRATION_LIBVIRT', message, cause === undefined ? {} : { cause })
