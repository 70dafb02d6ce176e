import { lstatSync } from 'node:fs'
import { basename, dirname, normalize } from 'node:path'
import { checkObject, checkString, codeOf, system, withSlashes } from '@dwcp/base'
import { isDwcpError, type TrafficClass } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { checkOptions, checkPaths } from '../check-options.js'
import { amstError } from '../errors.js'
import type { Session } from '../session/session-types.js'
import { checkUsable, namesOf, readTarget, shown } from './names.js'
import { ANSWERS } from './offer.js'
import { type DirectoryNode, type OpenDirectories, openDirectories } from './open-directories.js'
import { OutgoingTree } from './outgoing-tree.js'
import type { Spellings } from './spellings.js'
import type { TreeProgress, TreeReport } from './tree-report.js'
import { rootsIn, type TreeRoot } from './walk.js'

/** As many links as Linux follows in one path. */
const LINKS_MAX = 40

/** Options for sending or requesting a tree. @public */
export interface TreeOptions {
  /** Compares files by their content, for which both ends read all of them. @defaultValue false: they are compared by size and time */
  readonly comparesContents?: boolean
  /** Continues interrupted large files where they stopped. @defaultValue true */
  readonly resumes?: boolean
  readonly signal?: AbortSignal
  readonly onProgress?: (progress: TreeProgress) => void
}

/** Options for sending a tree. @public */
export interface SendTreeOptions extends TreeOptions {
  /** The target, relative to the directory that the receiver serves. It is created if it is missing. @defaultValue that directory itself */
  readonly directory?: string
  /** How urgent the tree is. @defaultValue 'bulk' */
  readonly class?: TrafficClass
}

/**
 * Sends files and whole directories to a peer that serves a {@link TreeDirectory}, each under its own name. If a path ends with a slash,
 * only the directory's content is sent. Links are sent as links. Files that the peer already has are not sent. A session can send one tree
 * at a time, and this function reads its `incoming` until the session ends. Entries that could not be read or created are in the report;
 * the rest has arrived.
 *
 * @param session - While it is still connecting, the tree is already being listed. The caller closes it.
 * @param paths - Give paths that are not UTF-8 as bytes.
 * @throws `RangeError` if two paths have the same name; `ERR_AMST_REJECTED` if the receiver refuses (`details.peerCode`); the errors of
 * `send`.
 * @public
 */
export async function sendTree(
  session: Session | Promise<Session>,
  paths: readonly (string | Uint8Array)[],
  options: SendTreeOptions = {},
): Promise<TreeReport> {
  checkObject('session', session)
  checkPaths(paths)
  checkOptions(options)
  checkString('directory', options.directory ?? '')
  using directories = openDirectories()
  const roots = paths.flatMap((path) => rootsAt(directories, path))
  const tree = new OutgoingTree({
    directories,
    roots: distinct(roots),
    hash: await loadHash(),
    directory: Buffer.from(options.directory ?? ''),
    comparesContents: options.comparesContents ?? false,
    resumes: options.resumes ?? true,
    class: options.class ?? 'bulk',
    signal: options.signal,
    onProgress: options.onProgress,
  })
  const connecting = Promise.resolve(session)
  // If the session cannot be opened, tree.run() throws the error.
  connecting.then((opened) => takeAnswers(opened, tree)).catch(() => undefined)
  return await tree.run(connecting)
}

async function takeAnswers(session: Session, tree: OutgoingTree): Promise<void> {
  for await (const transfer of session.incoming) {
    if (transfer.name === ANSWERS) tree.takeAnswers(transfer)
    else transfer.reject(amstError('ERR_AMST_PROTOCOL', 'this end sends a tree and accepts nothing but the answers to it'))
  }
}

/** Returns what a path stands for. @throws the system's error if nothing is there. */
function rootsAt(directories: OpenDirectories, path: string | Uint8Array): readonly TreeRoot[] {
  const bytes = withSlashes(Buffer.from(path), system())
  // latin1 has one character for each byte, so any path survives the conversion.
  const characters = bytes.toString('latin1')
  if (/(^|\/)\.{0,2}$/.test(characters)) return rootsIn(directories, directories.addRoot(bytes))
  lstatSync(bytes)
  const whole = normalize(characters)
  return [{ node: directories.addRoot(Buffer.from(dirname(whole), 'latin1')), name: Buffer.from(basename(whole), 'latin1') }]
}

/** Returns what a peer has requested. It is always below the served directory. @throws `ERR_AMST_PATH` */
export function rootsBelow(directories: OpenDirectories, root: DirectoryNode, path: Buffer, spellings: Spellings): readonly TreeRoot[] {
  const names = namesOf(path)
  try {
    const last = names.at(-1)
    if (!last) return rootsIn(directories, root)
    const node = follow(directories, root, names.slice(0, -1), path, spellings)
    spellings.check(node, last)
    const isFile = lstatSync(directories.path(node, last)).isFile()
    return path.at(-1) === 0x2f && !isFile
      ? rootsIn(directories, follow(directories, node, [last], path, spellings))
      : [{ node, name: last }]
  } catch (cause) {
    if (isDwcpError(cause, 'ERR_AMST_NAME_TAKEN'))
      throw amstError('ERR_AMST_PATH', `there is no "${shown(path)}" here, only a name in another case or Unicode normalisation`, { cause })
    if (isDwcpError(cause)) throw cause
    const isMissing = ['ENOENT', 'ENOTDIR', 'ELOOP'].includes(codeOf(cause))
    throw amstError(
      'ERR_AMST_PATH',
      isMissing ? `there is no "${shown(path)}" here` : `"${shown(path)}" cannot be read here (${codeOf(cause)})`,
      { cause },
    )
  }
}

/**
 * Returns the directory to which these names lead. Symbolic links are resolved here and never by the system, so the result is a chain of
 * real directories below the root, even if a link is replaced meanwhile.
 */
function follow(
  directories: OpenDirectories,
  from: DirectoryNode,
  names: readonly Buffer[],
  path: Buffer,
  spellings: Spellings,
): DirectoryNode {
  const refusal = (why: string): Error => amstError('ERR_AMST_PATH', `there is no "${shown(path)}" here: ${why}`)
  const leadsOut = 'a symbolic link in it leads out of the served directory'
  const left = names.map((name) => name.toString('latin1'))
  let node = from
  let links = 0
  for (let step = left.shift(); step !== undefined; step = left.shift()) {
    const name = Buffer.from(step, 'latin1')
    if (step === '' || step === '.') continue
    if (step === '..') {
      if (!node.parent) throw refusal(leadsOut)
      node = node.parent
      continue
    }
    spellings.check(node, checkUsable(name))
    if (lstatSync(directories.path(node, name)).isSymbolicLink()) {
      const target = readTarget(directories.path(node, name)).toString('latin1')
      if (target.startsWith('/')) throw refusal(leadsOut)
      if (++links > LINKS_MAX) throw refusal('its symbolic links form a loop')
      left.unshift(...target.split('/'))
    } else node = { parent: node, name }
  }
  return node
}

/** Checks that all names differ. @throws `RangeError` */
export function distinct(roots: readonly TreeRoot[]): readonly TreeRoot[] {
  const names = new Set<string>()
  for (const { name } of roots) {
    const key = name.toString('latin1')
    if (names.has(key)) throw new RangeError(`two of the paths are named "${name.toString()}": send them one after the other`)
    names.add(key)
  }
  return roots
}
