import { X509Certificate } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { setTimeout as wait } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { LatestQueue, messageOf } from '@dwcp/base'
import type { ReportedProblem } from '@dwcp/core'
import { usageError } from '../errors.js'

interface Pair {
  readonly cert: string
  readonly key: string
}

/** Credentials that follow their files. */
export interface CredentialFiles<Texts> {
  credentials(): Texts
  rotations(): AsyncIterable<Texts>
}

interface FollowOptions<Texts> {
  /** Throws if the new credentials cannot take the place of the former ones. */
  readonly check?: (next: Texts, former: Texts) => void
  readonly lookMs?: number
}

const LOOK_MS = 2000
const unusable = new Map<object, ReportedProblem>()

/** The files of this process that have changed, and cannot be used as they are now. */
export const unusableCredentials = (): readonly ReportedProblem[] => [...unusable.values()]

/**
 * Reads credentials, and reads them again whenever one of their files changes, until the process ends. The former ones stay in use if
 * the new ones would not work, and while a file is missing or is a pipe, which can be read only once.
 *
 * @param paths - The file of the certificate comes first.
 */
export async function followCredentials<Texts extends Pair>(
  paths: readonly string[],
  read: () => Promise<Texts>,
  { check, lookMs = LOOK_MS }: FollowOptions<Texts> = {},
): Promise<CredentialFiles<Texts>> {
  let usedStamp = await stampOf(paths)
  const first = await read()
  let current = first
  const listeners = new Set<LatestQueue<Texts>>()
  const take = (next: Texts): void => {
    createSecureContext(next)
    const certificate = new X509Certificate(next.cert)
    if (Date.parse(certificate.validFrom) > Date.now()) throw usageError(`it is not valid before ${certificate.validFrom}`)
    if (Date.parse(certificate.validTo) < Date.now()) throw usageError(`it expired on ${certificate.validTo}`)
    check?.(next, current)
    if (JSON.stringify(next) === JSON.stringify(current)) return
    current = next
    for (const listener of listeners) listener.push('', next)
  }
  const follow = async (): Promise<never> => {
    let failedStamp: string | undefined
    // Bounded by the life of the process, which its timer does not keep alive.
    for (;;) {
      await wait(lookMs, undefined, { ref: false })
      const stamp = await stampOf(paths)
      if (stamp === undefined || stamp === usedStamp) continue
      try {
        const next = await read()
        // The files are read one by one, so a change meanwhile can give a set that was never on the disk.
        if (stamp !== (await stampOf(paths))) continue
        take(next)
        usedStamp = stamp
        unusable.delete(listeners)
      } catch (error) {
        const message = `${paths[0]} or a file that goes with it has changed, but cannot be used, so the former certificate stays: ${messageOf(error)}`
        // A renewal writes one file after the other, so only a state that lasts is a problem.
        if (stamp === failedStamp) unusable.set(listeners, { kind: 'certificate', message })
        failedStamp = stamp
      }
    }
  }
  void follow()
  return {
    credentials: () => current,
    rotations() {
      const queue: LatestQueue<Texts> = new LatestQueue(() => listeners.delete(queue))
      listeners.add(queue)
      // A server may start long after the files were read.
      if (current !== first) queue.push('', current)
      return queue
    },
  }
}

/** It follows links, by which certbot and Kubernetes replace certificates. */
async function stampOf(paths: readonly string[]): Promise<string | undefined> {
  const files = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)))
  return files.every((file) => file?.isFile()) ? files.map((file) => `${file?.ino} ${file?.size} ${file?.ctimeMs}`).join() : undefined
}
