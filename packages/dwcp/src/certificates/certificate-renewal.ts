import { callListener, LinkedAbort, messageOf, reportThrown, sleepUntilAborted, unlessAborted, writeAddress } from '@dwcp/base'
import type { IncomingObject, NodeId, Principal } from '@dwcp/interface'
import { hasAuthority, installBundle } from '@dwcp/security'
import type { CertificateIssuer } from './certificate-issuer.js'
import { renewAt } from './direct-renewal.js'
import { type MembershipContext, OBJECT_TIMEOUT_MS, readText } from './membership-transport.js'

const REQUEST_CHANNEL = 'certificate-request'
const BUNDLE_CHANNEL = 'certificate'
const MAX_REQUEST_BYTES = 4096
const MAX_BUNDLE_BYTES = 32 << 20
/** The clock may jump at any time, so the dates are looked at this often. */
const LOOK_MS = 10_000
const RETRY_MAX_MS = 600_000
const FIRST_ATTEMPT_MS = 5000
/** How many listeners are asked at once. The first attempt goes through all that it hears of, and each later one through so many. */
const ASKED_AT_ONCE = 16
const TO_ASK_MAX = 4096
const REASONS_SHOWN = 3
/** How long to wait after the first refusal, which may come from a session that is just ending. The wait doubles each time. */
const RETRY_MS = 2000
/** Renewal is delayed by up to this share of the time that is left, so that nodes that were certified together do not ask together. */
const JITTER = 0.1

interface RenewalParts extends MembershipContext {
  readonly issuer: CertificateIssuer
  readonly onOverdue: (notAfterMs: number) => void
}

/** Keeps the certificate of this node valid. If this node has the authority, it also renews those of its peers. */
export class CertificateRenewal {
  readonly #parts: RenewalParts
  readonly #jitter = Math.random() * JITTER
  /** The connected peers that support membership. The others are asked nothing. */
  readonly #peers = new Set<NodeId>()
  /** The peers that were asked for a certificate. */
  readonly #asked = new Map<NodeId, (bundle: string) => void>()
  /** The addresses that are asked directly, in the order of their turns. */
  readonly #toAsk = new Set<string>()
  /** The address that has renewed the certificate last. */
  #holder: string | undefined
  readonly #tried = Promise.withResolvers<void>()

  constructor(parts: RenewalParts) {
    this.#parts = parts
  }

  receive(): readonly Disposable[] {
    return [
      this.#parts.transport.receiveObject(REQUEST_CHANNEL, (from, object) =>
        this.#parts.tasks.enqueue(from.nodeId, () => this.#issue(from, object)),
      ),
      this.#parts.transport.receiveObject(BUNDLE_CHANNEL, async ({ nodeId }, object) => {
        const resolve = this.#asked.get(nodeId)
        if (resolve === undefined) throw new TypeError('this node did not ask for a certificate')
        resolve(await readText(object, MAX_BUNDLE_BYTES))
      }),
    ]
  }

  /** Call this when a peer has shown that it supports membership. It is asked at once, since it may be connected for a moment only. */
  addPeer(peer: NodeId): void {
    if (this.#peers.has(peer)) return
    this.#peers.add(peer)
    this.#parts.tasks.add(peer, this.#renewBy(peer)).catch(() => undefined)
  }

  removePeer(peer: NodeId): void {
    this.#peers.delete(peer)
  }

  /** Renews the certificate each time it is due, until the signal aborts. */
  async keepValid(): Promise<void> {
    const { clock, identity, logger, signal } = this.#parts
    let failures = 0
    let overdue = ''
    while (!signal.aborted) {
      let waitMs = LOOK_MS
      try {
        await this.#renew(failures > 0)
        failures = 0
      } catch (error) {
        const installed = identity.certificate()
        if (signal.aborted || installed === undefined) return
        failures += 1
        const { notAfterMs, serial } = installed
        if (Number.isInteger(Math.log2(failures)))
          logger.warn({ error, notAfterMs }, `could not renew the certificate, which is valid until ${dateOf(notAfterMs)}; trying again`)
        // The first failure is not reported: the peer with the authority may be about to connect.
        if (failures > 1 && overdue !== serial) {
          overdue = serial
          callListener(
            () => this.#parts.onOverdue(notAfterMs),
            (thrown) => reportThrown(logger, { error: thrown }, 'onOverdue has thrown'),
          )
        }
        const leftMs = this.#isOutOfDate() ? 0 : notAfterMs - clock.nowMs()
        waitMs = Math.min(RETRY_MS * 2 ** (failures - 1), RETRY_MAX_MS, Math.max(LOOK_MS, leftMs / 4))
      } finally {
        this.#tried.resolve()
      }
      await sleepUntilAborted(clock, waitMs, signal)
    }
  }

  /** Resolves at once if the certificate is valid, and otherwise after the first attempt to renew it, or after a few seconds. */
  async firstAttempt(): Promise<void> {
    if (!this.#isOutOfDate()) return
    using _late = this.#parts.clock.after(FIRST_ATTEMPT_MS, this.#tried.resolve)
    await this.#tried.promise
  }

  /** Renews the certificate if it is due. @throws AggregateError with the refusals if nobody has renewed it */
  async #renew(hasFailed: boolean): Promise<void> {
    if (!this.#isDue()) return
    const { clock, directory, identity, issuer, tasks } = this.#parts
    if (hasAuthority(directory)) {
      await installBundle(directory, await issuer.renew(identity, await identity.request()), { clock })
      return this.#report({})
    }
    const reasons: unknown[] = []
    for (const peer of this.#peers) {
      await tasks.add(peer, this.#renewBy(peer)).catch((error: unknown) => reasons.push(error))
      if (!this.#isDue()) return
    }
    // No session opens for a certificate that is out of date, and the authority need not be among the few peers of a large fleet.
    reasons.push(...(await this.#askListeners(hasFailed ? ASKED_AT_ONCE : TO_ASK_MAX)))
    if (!this.#isDue()) return
    const said = [...new Set(reasons.map(messageOf))].slice(-REASONS_SHOWN).join('; ')
    throw new AggregateError(reasons, `no node that holds the authority has renewed it${said && ` (${said})`}`)
  }

  /** Asks up to `most` addresses in turn, until one renews the certificate. @returns the refusals. */
  async #askListeners(most: number): Promise<readonly unknown[]> {
    for (const address of this.#parts.addresses()) this.#toAsk.add(writeAddress(address))
    const asked = new Set<string>()
    const reasons = new Array<unknown>()
    let batch = this.#holder === undefined ? [] : [this.#holder]
    do {
      for (const address of batch) asked.add(address)
      for (const result of await Promise.allSettled(batch.map((address) => this.#renewAt(address))))
        if (result.status === 'rejected') reasons.push(result.reason)
      batch = [...this.#toAsk].filter((address) => !asked.has(address)).slice(0, ASKED_AT_ONCE)
    } while (batch.length > 0 && asked.size < most && this.#isDue() && !this.#parts.signal.aborted)
    return reasons
  }

  async #renewAt(address: string): Promise<void> {
    // It goes to the end of the line when it is named again.
    this.#toAsk.delete(address)
    const onOthers = (others: readonly string[]): void => {
      for (const other of others) if (this.#toAsk.size < TO_ASK_MAX) this.#toAsk.add(other)
    }
    await renewAt(address, this.#parts, onOthers)
    this.#holder = address
    this.#report({ address })
  }

  #report(fields: Readonly<Record<string, string>>): void {
    const notAfterMs = this.#parts.identity.certificate()?.notAfterMs ?? 0
    this.#parts.logger.info({ ...fields, notAfterMs }, `the certificate was renewed until ${dateOf(notAfterMs)}`)
  }

  /** Lets `peer` renew the certificate if it is due and the peer was not asked already. @throws the peer's refusal */
  async #renewBy(peer: NodeId): Promise<void> {
    if (!this.#isDue() || this.#asked.has(peer) || hasAuthority(this.#parts.directory)) return
    await installBundle(this.#parts.directory, await this.#requestFrom(peer), { clock: this.#parts.clock })
    this.#report({ peer })
  }

  #isDue(): boolean {
    const installed = this.#parts.identity.certificate()
    if (installed === undefined) return false
    const { notAfterMs, renewAtMs } = installed
    return this.#isOutOfDate() || this.#parts.clock.nowMs() >= renewAtMs + this.#jitter * (notAfterMs - renewAtMs)
  }

  /** A certificate is not valid yet if it was issued while a clock was ahead. */
  #isOutOfDate(): boolean {
    const installed = this.#parts.identity.certificate()
    const nowMs = this.#parts.clock.nowMs()
    return installed !== undefined && (nowMs < installed.notBeforeMs || nowMs > installed.notAfterMs)
  }

  async #requestFrom(peer: NodeId): Promise<string> {
    const bundle = new Promise<string>((resolve) => this.#asked.set(peer, resolve))
    using ending = new LinkedAbort(this.#parts.signal, AbortSignal.timeout(OBJECT_TIMEOUT_MS))
    try {
      await this.#send(peer, REQUEST_CHANNEL, await this.#parts.identity.request(), ending.signal)
      return await unlessAborted(ending.signal, bundle)
    } finally {
      this.#asked.delete(peer)
    }
  }

  async #issue(from: Principal, object: IncomingObject): Promise<void> {
    if (!hasAuthority(this.#parts.directory)) throw new TypeError('this node does not have the authority')
    const bundle = await this.#parts.issuer.renew(from, await readText(object, MAX_REQUEST_BYTES))
    // This is not awaited: the peer may have asked on a session that is gone.
    this.#send(from.nodeId, BUNDLE_CHANNEL, bundle, this.#parts.signal).catch(() => undefined)
  }

  async #send(peer: NodeId, channel: string, text: string, signal: AbortSignal): Promise<void> {
    await this.#parts.tasks.add(peer, this.#parts.transport.sendObject(peer, channel, Buffer.from(text), { class: 'sync', signal }))
  }
}

const dateOf = (timeMs: number): string => new Date(timeMs).toISOString()
