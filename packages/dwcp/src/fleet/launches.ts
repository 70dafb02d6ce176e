import { LinkedAbort, messageOf, withoutUndefined } from '@dwcp/base'
import {
  type Clock,
  DwcpError,
  type IncomingObject,
  isDwcpError,
  type MessageTransport,
  type NodeId,
  type Principal,
  type WorkloadId,
  type WorkloadImage,
  type WorkloadSpec,
} from '@dwcp/interface'
import { HeldImages } from '../kinds/held-images.js'
import { bytesOf, digestOf, imageOf } from '../kinds/image.js'
import type { Kinds } from '../kinds/kinds.js'
import { sendStream } from '../send-stream.js'
import type { DurableOptions } from '../workloads/durable-types.js'
import type { Needs, Origin, RunRequest } from './fleet-messages.js'
import { noRoom } from './room.js'

/** A workload that is to start. */
export interface Launch extends Pick<Origin, 'onBehalfOf'> {
  readonly workload: WorkloadId
  readonly needs: Needs
  /** The fields of the spec that belong to the kind. */
  readonly fields: Readonly<Record<string, unknown>>
  readonly image?: WorkloadImage
  readonly durable?: DurableOptions
  /** Whether it has disks, which bind it to their node. Absent if its kind never has any. */
  readonly hasDisks?: boolean
  /** Set if it is only opened, to be moved while it is off. */
  readonly isOff?: boolean
}

export const specOf = ({ fields, image, workload }: Launch): WorkloadSpec => ({ ...fields, id: workload, ...withoutUndefined({ image }) })

interface LaunchParts {
  readonly transport: MessageTransport
  readonly kinds: Kinds
  readonly directory: string
  /** Throws if the peer may not start workloads here. It is called before an image is read. */
  readonly authorize: (from: Principal) => void
  readonly closing: AbortSignal
  readonly clock: Clock
}

const CHANNEL = 'images'
/** The images that are checkpoints of durable workloads. They have a limit of their own: the largest memory, a module and the rest. */
const RESTORES = 'restores'
const MAX_CHECKPOINT_BYTES = 5 * 2 ** 30
/** A module up to this length travels inside its request, which saves two round trips. */
const INLINE_BYTES = 1 << 20
/** So many received images are held for further starts. */
const MAX_IMAGES = 16
/** A connection may be cut, and other images may push one out before its request comes again. */
const MAX_SENDS = 3

/**
 * Carries launches between nodes. A request names a large image by its digest. If the other node lacks it, it gets the image as a stream,
 * and keeps it in a file that is named after what has arrived.
 */
export class Launches implements AsyncDisposable {
  readonly #parts: LaunchParts
  readonly #receivers: readonly Disposable[]
  readonly #images: HeldImages

  constructor(parts: LaunchParts) {
    this.#parts = parts
    this.#images = new HeldImages(parts.directory, parts.clock, MAX_IMAGES)
    const maxImageBytes = Math.max(...parts.kinds.drivers.map((driver) => driver.maxImageBytes ?? 0))
    this.#receivers = [
      parts.transport.receiveObject(CHANNEL, (from, object) => this.#receive(from, object, maxImageBytes)),
      parts.transport.receiveObject(RESTORES, (from, object) => this.#receive(from, object, MAX_CHECKPOINT_BYTES)),
    ]
  }

  /** Sends a launch with `call`. */
  async send(
    launch: Launch,
    { to, signal }: { readonly to: NodeId; readonly signal: AbortSignal | undefined },
    call: (request: RunRequest) => Promise<unknown>,
  ): Promise<unknown> {
    const { workload, needs, fields, image, durable, onBehalfOf } = launch
    const common = { kind: 'run', workload, needs, ...withoutUndefined({ durable, onBehalfOf }) } as const
    if (image === undefined) return call({ ...common, fields })
    const isCheckpoint = fields['isCheckpoint'] === true
    if (needs.kind === undefined && !isCheckpoint && image.lengthBytes <= INLINE_BYTES) {
      const { seed } = fields
      return call({ ...common, module: await bytesOf(image), ...(typeof seed === 'number' && { seed }) })
    }
    using ending = new LinkedAbort(signal, this.#parts.closing)
    const request = { ...common, fields, image: { digest: await digestOf(image, ending.signal), lengthBytes: image.lengthBytes } }
    // Repeats until the node has the image, at most MAX_SENDS times.
    for (let sends = 0; ; sends++) {
      try {
        return await call(request)
      } catch (error) {
        if (!isDwcpError(error, 'ERR_CORE_NO_IMAGE') || sends === MAX_SENDS) throw error
      }
      const source = { lengthBytes: image.lengthBytes, stream: copiesOf(image.stream()) }
      await sendStream(this.#parts, { to, channel: isCheckpoint ? RESTORES : CHANNEL, signal: ending.signal }, source).catch(
        (error: unknown) => {
          ending.signal.throwIfAborted()
          const isCut = isDwcpError(error) && error.retryable && error.details['peerCode'] === undefined
          if (isCut && sends < MAX_SENDS - 1) return
          throw noRoom(workload, { [to]: `its image did not arrive: ${messageOf(error)}` })
        },
      )
    }
  }

  /** Calls `start` with the launch that a request stands for. @throws `ERR_CORE_NO_IMAGE` */
  async receive<T>(request: RunRequest, start: (launch: Launch) => Promise<T>): Promise<T> {
    const { workload, needs, module, seed, durable, image, fields = withoutUndefined({ seed }) } = request
    const launch = { workload, needs, fields, ...withoutUndefined({ durable }) }
    if (module !== undefined) return start({ ...launch, image: imageOf(new Uint8Array(module)) })
    if (image === undefined) return start(launch)
    const { kinds, transport } = this.#parts
    const isCheckpoint = request.fields?.['isCheckpoint'] === true
    this.#checkLength(image.lengthBytes, isCheckpoint ? MAX_CHECKPOINT_BYTES : (kinds.require(needs.kind).maxImageBytes ?? 0))
    if (!this.#images.has(image.digest))
      throw new DwcpError('ERR_CORE_NO_IMAGE', `${transport.self} does not have the image of ${workload}`)
    try {
      return await this.#images.read(image.digest, (held) => {
        if (held.lengthBytes === image.lengthBytes) return start({ ...launch, image: held })
        throw new RangeError(`the image of ${workload} has ${held.lengthBytes} bytes, not ${image.lengthBytes}`)
      })
    } finally {
      if (isCheckpoint) await this.#images.release(image.digest)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const receiver of this.#receivers) receiver[Symbol.dispose]()
    await this.#images[Symbol.asyncDispose]()
  }

  async #receive(from: Principal, { lengthBytes = Number.POSITIVE_INFINITY, stream }: IncomingObject, maxBytes: number): Promise<void> {
    this.#parts.authorize(from)
    this.#checkLength(lengthBytes, maxBytes)
    await this.#images.receive(stream, this.#parts.closing)
  }

  #checkLength(lengthBytes: number, maxBytes: number): void {
    if (lengthBytes <= maxBytes) return
    const message = `${this.#parts.transport.self} takes images of at most ${maxBytes} bytes, and this one has ${lengthBytes}`
    throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', message)
  }
}

/** A piece of an image is valid only until the next one is asked for, and the transport keeps it until it is acknowledged. */
async function* copiesOf(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const piece of pieces) yield new Uint8Array(piece)
}
