import { realpath } from 'node:fs/promises'
import { callListener, checkFunction, checkObject, onAbort, reportThrown } from '@dwcp/base'
import { isDwcpError, silentLogger } from '@dwcp/interface'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { checkOptions, checkPaths } from '../check-options.js'
import { amstError } from '../errors.js'
import type { Session } from '../session/session-types.js'
import type { IncomingTransfer } from '../storage/incoming-transfer.js'
import { IncomingTree } from './incoming-tree.js'
import { resolveTreeLimits, type TreeLimits } from './limits.js'
import { shown } from './names.js'
import { ANSWERS, decodeOffer, decodeQuestion, EARLY, encodeQuestion, FILE, GET, PACK, TREE } from './offer.js'
import { openDirectories } from './open-directories.js'
import { OutgoingTree } from './outgoing-tree.js'
import { Placement } from './placement.js'
import { distinct, rootsBelow, type TreeOptions } from './send-tree.js'
import { Spellings } from './spellings.js'
import { openStaging, type Staging } from './staging.js'
import type { TreeProgress, TreeReport } from './tree-report.js'
import { Turn } from './turn.js'

/** Options of {@link openTreeDirectory}. @public */
export interface TreeDirectoryOptions {
  /** Refuses everything that peers send. @defaultValue false */
  readonly isReadOnly?: boolean
  /**
   * Accepts symbolic links that lead out of the directory. This package never follows them, but other programs will.
   * @defaultValue false: they are refused
   */
  readonly allowsLinksOut?: boolean
  readonly limits?: Partial<TreeLimits>
  /**
   * The name of the folder below `.dwcp` that holds incomplete files. Each process that stores into the directory needs a name of its own.
   * After a restart, a process with the same name continues the files that are there. @defaultValue 'served'
   */
  readonly staging?: string
}

/** A tree that a peer sends or requests. @public */
export interface ServedTree {
  readonly direction: 'in' | 'out'
  /** The target directory, or the requested paths, formatted for people. */
  readonly path: string
  /** Rejects if the transfer of the tree breaks off. */
  readonly report: Promise<TreeReport>
}

/** A directory that peers can send trees to and request them from. They cannot reach anything outside it, whatever they ask for. @public */
export interface TreeDirectory extends AsyncDisposable {
  /** Serves a peer until its session ends, with one tree at a time in each direction. Never rejects. */
  serve(session: Session, onTree?: (tree: ServedTree) => void): Promise<void>
  /**
   * Copies files and directories that a peer serves into this directory, each under its own name. If a path is empty or ends with a slash,
   * only the directory's content is copied. Give paths that are not UTF-8 as bytes.
   * @throws `ERR_AMST_REQUEST_FAILED` if the peer refuses (`details.peerCode`); otherwise the errors with which the reports of `serve`
   * reject.
   */
  get(session: Session, paths: readonly (string | Uint8Array)[], options?: TreeOptions): Promise<TreeReport>
}

/** The names of objects that carry files of the arriving tree. */
const FILES: readonly string[] = [PACK, FILE, EARLY]
const STAGING = /^[A-Za-z0-9-]{1,64}$/

/**
 * Opens a directory that peers can send trees to and request them from.
 *
 * @throws `ERR_AMST_LOCKED` if another process stores into it under the same `staging` name, or the system's error.
 * @public
 */
export async function openTreeDirectory(directory: string, options: TreeDirectoryOptions = {}): Promise<TreeDirectory> {
  checkOptions(options)
  const limits = resolveTreeLimits(options.limits)
  const { staging: name = 'served', allowsLinksOut = false, isReadOnly = false } = options
  if (!STAGING.test(name)) throw new RangeError(`staging "${name}": write up to 64 letters, digits or dashes`)
  const root = await realpath(directory)
  const staging = isReadOnly ? undefined : await openStaging(root, name)
  return new ServedDirectory({ root, limits, allowsLinksOut, staging, hash: await loadHash() })
}

interface Served {
  readonly root: string
  readonly limits: TreeLimits
  readonly allowsLinksOut: boolean
  /** Undefined for a read-only directory. */
  readonly staging: Staging | undefined
  readonly hash: Hash
}

class ServedDirectory implements TreeDirectory {
  readonly #served: Served

  constructor(served: Served) {
    this.#served = served
  }

  async serve(session: Session, onTree: (tree: ServedTree) => void = () => undefined): Promise<void> {
    checkObject('session', session, 'handle')
    checkFunction('onTree', onTree)
    let incoming: IncomingTree | undefined
    let outgoing: OutgoingTree | undefined
    const tell = (direction: ServedTree['direction'], path: string, report: Promise<TreeReport>): void => {
      // The application may ignore the report, and an unhandled rejection would end the process.
      report.catch(() => undefined)
      callListener(
        () => onTree({ direction, path, report }),
        (error) => reportThrown(silentLogger, { error }, 'onTree has thrown'),
      )
    }
    using _getting = session.handle(GET, async (payload) => {
      if (outgoing) throw oneAtATime()
      const { comparesContents, resumes, paths } = decodeQuestion(payload)
      const directories = openDirectories()
      try {
        const root = directories.addRoot(this.#served.root)
        const spellings = new Spellings(directories)
        const roots = distinct(paths.flatMap((path) => rootsBelow(directories, root, path, spellings)))
        const directory = Buffer.alloc(0)
        const { hash } = this.#served
        outgoing = new OutgoingTree({ directories, roots, directory, hash, comparesContents, resumes, class: 'bulk' })
      } catch (error) {
        directories[Symbol.dispose]()
        throw error
      }
      const report = outgoing.run(session).finally(() => {
        outgoing = undefined
        directories[Symbol.dispose]()
      })
      tell('out', paths.map(shown).join(' '), report)
      return undefined
    })
    for await (const transfer of session.incoming) {
      if (transfer.name === TREE && !incoming) {
        try {
          const path = shown(decodeOffer(transfer.metadata).directory)
          const begun = this.#receive(session, transfer)
          incoming = begun.tree
          tell(
            'in',
            path,
            begun.report.finally(() => (incoming = undefined)),
          )
        } catch (error) {
          transfer.reject(error)
        }
      } else if (transfer.name === TREE) transfer.reject(oneAtATime())
      else if (transfer.name === ANSWERS && outgoing) outgoing.takeAnswers(transfer)
      else if (incoming && FILES.includes(transfer.name)) incoming.take(transfer)
      else transfer.reject(amstError('ERR_AMST_PROTOCOL', 'the object belongs to no tree'))
    }
  }

  async get(session: Session, paths: readonly (string | Uint8Array)[], options: TreeOptions = {}): Promise<TreeReport> {
    checkObject('session', session, 'request')
    checkPaths(paths)
    checkOptions(options)
    const { comparesContents = false, resumes = true, signal, onProgress } = options
    let tree: IncomingTree | undefined
    const whole = Promise.withResolvers<TreeReport>()
    whole.promise.catch(() => undefined)
    using _abort = onAbort(signal, () => (tree ? tree.fail(signal?.reason) : whole.reject(signal?.reason)))
    const reading = async (): Promise<void> => {
      for await (const transfer of session.incoming) {
        if (transfer.name === TREE && !tree) {
          const begun = this.#receive(session, transfer, onProgress)
          tree = begun.tree
          begun.report.then(whole.resolve, whole.reject)
        } else if (tree && FILES.includes(transfer.name)) tree.take(transfer)
        else transfer.reject(amstError('ERR_AMST_PROTOCOL', 'this end accepts only the tree that it has requested'))
      }
      // If the tree has begun, its report says how it ended.
      if (tree) return
      throw (
        (await session.closed) ?? amstError('ERR_AMST_CLOSED', 'the peer closed the session before it sent the tree', { retryable: true })
      )
    }
    reading().catch(whole.reject)
    const question = encodeQuestion({ comparesContents, resumes, paths: paths.map((path) => Buffer.from(path)) })
    await session.request(GET, question, signal ? { signal } : {})
    if (!tree) checkBegun(session, () => tree !== undefined).catch(whole.reject)
    return await whole.promise
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#served.staging?.[Symbol.asyncDispose]()
  }

  #receive(
    session: Session,
    manifest: IncomingTransfer,
    onProgress?: (progress: TreeProgress) => void,
  ): { readonly tree: IncomingTree; readonly report: Promise<TreeReport> } {
    const { allowsLinksOut, hash, limits, staging } = this.#served
    if (!staging) throw amstError('ERR_AMST_READ_ONLY', 'the directory is read-only: it accepts no trees')
    const offer = decodeOffer(manifest.metadata)
    const directories = openDirectories()
    const root = directories.addRoot(this.#served.root)
    const placement = new Placement(directories, directories.addRoot(staging.directory))
    const tree = new IncomingTree(
      { session, hash, directories, root, staging, placement, limits, allowsLinksOut, onProgress },
      offer,
      manifest,
    )
    return { tree, report: tree.run().finally(() => directories[Symbol.dispose]()) }
  }
}

const oneAtATime = (): Error =>
  amstError('ERR_AMST_LIMIT', 'this session is already busy with a tree: wait until it has arrived, or open another session', {
    retryable: true,
  })

/**
 * Checks that the peer has begun to send the tree it promised. Servers of earlier releases say nothing if they give a tree up before it
 * begins. So this sends a second request, which they do not know: the tree's manifest would arrive before their answer to it.
 */
async function checkBegun(session: Session, hasBegun: () => boolean): Promise<void> {
  await session.request(`${GET}.begun`, new Uint8Array(0)).catch((error: unknown) => {
    if (!isDwcpError(error, 'ERR_AMST_REQUEST_FAILED')) throw error
  })
  // The manifest and the answer may have arrived together.
  await new Turn().pass()
  if (!hasBegun())
    throw amstError('ERR_AMST_REQUEST_FAILED', 'the peer gave the tree up before it began: the reason is in the log of the peer')
}
