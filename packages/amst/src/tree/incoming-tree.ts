import { asError, Notifier } from '@dwcp/base'
import { amstError } from '../errors.js'
import type { IncomingTransfer } from '../storage/incoming-transfer.js'
import { stagedName } from '../storage/transfer-journal.js'
import { TAKES_NEWS, TreeAnswers } from './answer.js'
import { decodeEntry, type FileEntry, type TreeEntry } from './entry.js'
import { IncomingFiles, keyFor, type Receiving } from './incoming-files.js'
import { tooMany } from './limits.js'
import { PACK_BYTES } from './missing-files.js'
import { checkTarget, checkUsable, namesOf, shown, staysInside } from './names.js'
import { ANSWERS, EARLY, type TreeOffer } from './offer.js'
import { type DirectoryNode, depthOf } from './open-directories.js'
import { EARLY_BYTES_MAX } from './pack.js'
import { recordsIn } from './records.js'
import { FinishedDirectories, TreeLevel } from './tree-level.js'
import { TreeCount, type TreeReport } from './tree-report.js'
import { Turn } from './turn.js'

/** Receives a tree: checks each listed entry, requests the files that are missing, and creates everything. */
export class IncomingTree {
  readonly #receiving: Receiving
  readonly #offer: TreeOffer
  readonly #manifest: IncomingTransfer
  readonly #count: TreeCount
  readonly #answers: TreeAnswers
  readonly #finished: FinishedDirectories
  readonly #files: IncomingFiles
  /** How many requested objects are not completed yet. */
  #taking = 0
  /** Symbolic links that are made when the manifest has ended, because their targets may be listed after them. */
  readonly #lateLinks: (() => void)[] = []
  readonly #turn = new Turn()
  readonly #stop = new AbortController()
  readonly #changes = new Notifier()

  constructor(receiving: Receiving, offer: TreeOffer, manifest: IncomingTransfer) {
    this.#receiving = receiving
    this.#offer = offer
    this.#manifest = manifest
    this.#count = new TreeCount(receiving.onProgress)
    this.#answers = new TreeAnswers(this.#count)
    this.#finished = new FinishedDirectories(receiving.placement, this.#answers)
    this.#files = new IncomingFiles({
      receiving,
      count: this.#count,
      answers: this.#answers,
      finished: this.#finished,
      turn: this.#turn,
      signal: this.#stop.signal,
      settled: () => this.#changes.notify(),
    })
  }

  /** @throws `ERR_AMST_PATH`, `ERR_AMST_LIMIT`, `ERR_AMST_PROTOCOL`, `ERR_AMST_SINK`, and what ends the session. */
  async run(): Promise<TreeReport> {
    const { session } = this.#receiving
    const { signal } = this.#stop
    const answered = session.send({ stream: this.#answers.stream }, { name: ANSWERS, metadata: TAKES_NEWS, class: this.#manifest.class })
    answered.catch((error: unknown) => this.fail(error))
    try {
      const top = new TreeLevel(this.#destination(), undefined, undefined)
      await this.#list(top)
      for (const make of this.#lateLinks.splice(0)) {
        make()
        if (this.#turn.isOver) await this.#turn.pass()
      }
      this.#answers.flush()
      this.#count.isListed = true
      top.isListed = true
      // Waits until the last file is here and its sender has been told.
      while ((top.pending > 0 || this.#taking > 0) && !signal.aborted) await this.#changes.wait()
      signal.throwIfAborted()
      await this.#finished.sync()
      this.#answers.stream.end()
      this.#manifest.complete()
      return this.#count.report()
    } catch (error) {
      this.fail(error)
      throw error
    } finally {
      this.#answers.stream.end()
    }
  }

  /** Gives the tree up, and tells the sender. */
  fail(reason: unknown): void {
    if (!this.#stop.signal.aborted) this.#stop.abort(asError(reason))
    this.#manifest.reject(reason)
    this.#changes.notify()
  }

  /** Takes an object with one or several of the tree's files. */
  take(transfer: IncomingTransfer): void {
    const isAsked = transfer.name !== EARLY
    if (!isAsked && !this.#files.hasRoomForEarly(transfer))
      return transfer.reject(amstError('ERR_AMST_LIMIT', `more than ${EARLY_BYTES_MAX} bytes arrived before they were requested`))
    if (isAsked) this.#taking += 1
    this.#files
      .take(this.#offer, transfer)
      .then(() => {
        if (!isAsked) return
        this.#taking -= 1
        this.#changes.notify()
      })
      .catch((error: unknown) => {
        transfer.reject(error)
        this.fail(error)
      })
  }

  #destination(): DirectoryNode {
    const { limits, placement, root } = this.#receiving
    let node = root
    for (const name of namesOf(this.#offer.directory)) {
      node = { parent: node, name: Buffer.from(name) }
      if (depthOf(node) > limits.depth) throw tooMany('directories within one another', limits.depth)
      // The target directory gets default permissions, because the sender does not specify any.
      placement.enterDirectory(node, 0o777)
    }
    return node
  }

  async #list(top: TreeLevel): Promise<void> {
    const { limits } = this.#receiving
    const { signal } = this.#stop
    let level = top
    for await (const records of recordsIn(this.#manifest.stream)) {
      try {
        for (const record of records) {
          level = await this.#takeEntry(level, decodeEntry(record, this.#offer.comparesContents))
          if (this.#turn.isOver) await this.#turn.pass()
        }
        this.#answers.add({ kind: 'looked', entry: this.#count.entries })
        this.#answers.flush()
        this.#count.reportProgress()
        if (this.#finished.isFull) await this.#finished.sync()
        // Too many files are missing: waits until the sender has sent some.
        while (this.#files.wanted >= limits.pendingFiles && !signal.aborted) await this.#changes.wait()
        signal.throwIfAborted()
      } catch (error) {
        // Called first, because leaving the manifest's loop would reject it with a less helpful reason.
        this.fail(error)
        throw error
      }
    }
    if (level !== top) throw amstError('ERR_AMST_PROTOCOL', 'the manifest ended within a directory')
  }

  /** Handles an entry. @returns the directory that the next entry belongs to. */
  async #takeEntry(level: TreeLevel, entry: TreeEntry): Promise<TreeLevel> {
    if (entry.kind === 'up') return this.#leave(level)
    const number = this.#count.entries
    this.#count.entries += 1
    if (this.#count.entries > this.#receiving.limits.entries) throw tooMany('entries', this.#receiving.limits.entries)
    if (level.isSkipped) {
      if (entry.kind === 'directory') level.skippedDepth += 1
      return level
    }
    level.checkOrder(entry.name)
    if (entry.kind === 'directory') return this.#enter(level, number, entry)
    try {
      checkUsable(entry.name)
      if (entry.kind === 'file') await this.#takeFileEntry(level, number, entry)
      else if (entry.kind === 'link') this.#link(level, entry.name, entry.target)
      else this.#symlink(level, number, entry)
    } catch (error) {
      this.#answers.addError(number, level.pathOf(entry.name), error)
    }
    return level
  }

  #leave(level: TreeLevel): TreeLevel {
    if (level.skippedDepth > 0) {
      level.skippedDepth -= 1
      return level
    }
    if (!level.parent) throw amstError('ERR_AMST_PROTOCOL', 'the manifest leads out of its root')
    level.isListed = true
    this.#finished.finishIfComplete(level)
    return level.parent
  }

  #enter(level: TreeLevel, number: number, entry: TreeEntry & { readonly kind: 'directory' }): TreeLevel {
    const { limits, placement } = this.#receiving
    const node = { parent: level.node, name: entry.name }
    const path = level.pathOf(entry.name)
    const inside = new TreeLevel(node, level, entry)
    level.pending += 1
    inside.isSkipped = true
    try {
      // If the directory cannot be created, only its own content is skipped.
      checkUsable(entry.name)
      if (depthOf(node) > limits.depth) this.#answers.addFailure(number, path, 'ERR_AMST_LIMIT')
      else {
        inside.isNew = placement.placeDirectory(level.node, node)
        inside.isSkipped = false
      }
    } catch (error) {
      this.#answers.addError(number, path, error)
    }
    return inside
  }

  async #takeFileEntry(level: TreeLevel, number: number, entry: FileEntry): Promise<void> {
    const { hash, limits, placement } = this.#receiving
    this.#count.files += 1
    this.#count.bytes += entry.sizeBytes
    if (this.#count.bytes > limits.bytes) throw tooMany('bytes', limits.bytes)
    let found = level.isNew ? 'want' : placement.check(level.node, entry)
    if (found === 'compare' && (await placement.compare(level.node, entry, hash, this.#stop.signal))) found = 'have'
    if (found === 'have' || (await this.#placeStaged(level, entry))) return this.#count.countFile(entry.sizeBytes, false)
    this.#files.want(number, level, entry)
  }

  /** Uses a file that an earlier run has received completely, if its process died before moving it to its place. */
  async #placeStaged(level: TreeLevel, entry: FileEntry): Promise<boolean> {
    if (entry.sizeBytes < PACK_BYTES) return false
    const { placement, session, staging } = this.#receiving
    const key = keyFor(this.#offer, level, entry)
    const staged = stagedName(session.peer.nodeId, key)
    if (this.#offer.comparesContents || staging.locks.isLocked(staged) || !placement.isStaged(staged, entry.sizeBytes)) return false
    using _lock = await staging.locks.acquire(staged, session)
    await staging.journal.drop(session.peer.nodeId, key)
    placement.placeStaged(level.node, entry, staged)
    return true
  }

  #symlink(level: TreeLevel, number: number, { name, target, mtimeNs }: TreeEntry & { readonly kind: 'symlink' }): void {
    const { allowsLinksOut, limits, placement } = this.#receiving
    checkTarget(target)
    if (!allowsLinksOut && !staysInside(target, depthOf(level.node)))
      throw amstError('ERR_AMST_PATH', `a symbolic link to ${shown(target)} leads out of the served directory`)
    const make = (): void => placement.symlink(level.node, name, target, mtimeNs)
    if (this.#lateLinks.length >= limits.pendingFiles || !placement.lacksKindOf(level.node, target)) return make()
    level.pending += 1
    this.#lateLinks.push(() => {
      try {
        make()
      } catch (error) {
        this.#answers.addError(number, level.pathOf(name), error)
      }
      level.pending -= 1
      this.#finished.finishIfComplete(level)
    })
  }

  #link(level: TreeLevel, name: Buffer, target: Buffer): void {
    if (this.#files.link(level, name, target)) return
    const names = namesOf(target)
    const last = names.at(-1)
    if (!last) throw amstError('ERR_AMST_PROTOCOL', 'a hard link leads to the root of the tree')
    let node = level.top.node
    const { placement } = this.#receiving
    for (const one of names.slice(0, -1)) {
      placement.spellings.check(node, one)
      node = { parent: node, name: one }
    }
    placement.link(level.node, name, { node, name: last })
  }
}
