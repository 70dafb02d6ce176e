// The pods of a group pass join tokens through one Secret. A pod without a certificate writes ASKING under its name, and a pod that holds
// the authority replaces that with a token and its own address. No key ever enters the Secret.
import { chmod, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { messageOf } from '@dwcp/base'
import { joinCluster } from '@dwcp/core'
import { foundCluster, hasAuthority, hasIdentity, openIdentity, openTrustStore, readGroupSettings } from '@dwcp/core/security'
import { isDwcpError } from '@dwcp/interface'
import type { PostQuantumFlag } from '../../connection/security-flags.js'
import { printNotice } from '../../terminal/output.js'
import type { KubeApi } from './kube-api.js'

export interface Pod extends PostQuantumFlag {
  readonly api: KubeApi
  /** The path of the Secret in the API. */
  readonly secret: string
  readonly nodeId: string
  readonly identity: string
  /** Where other pods reach this one. */
  readonly address: string
  readonly signal: AbortSignal
  readonly pollMs?: number
}

const ASKING = 'asking'
/** This key keeps the first pod from making a second authority if it loses its volume. */
const FOUNDED = '.founded'
const POLL_MS = 2000
const TOKEN_MS = 60_000

/** Returns once the pod has a certificate. @param founds - The name of the cluster, if this pod is the one to make its authority. */
export async function obtainIdentity(pod: Pod, founds: string | undefined): Promise<void> {
  const { identity, nodeId, postQuantum, signal } = pod
  if (await isCertified(identity)) return
  for (const tell = onceEach(); !signal.aborted; await pause(pod)) {
    try {
      const entries = await read(pod)
      if (founds !== undefined && !entries.has(FOUNDED)) return void (await foundCluster(identity, { cluster: founds, nodeId }))
      const [token = '', address] = entries.get(nodeId)?.split(' ') ?? []
      if (token === '') tell('waiting for a join token from a pod that holds the authority')
      // A token is tried once. If it fails, the pod asks for the next.
      if (token !== ASKING) await write(pod, nodeId, address === undefined ? ASKING : undefined)
      if (address !== undefined)
        return void (await joinCluster(identity, token, address, { nodeId, signal, ...(postQuantum && { postQuantum }) }))
    } catch (error) {
      if (!signal.aborted) tell(`${nodeId} cannot join yet: ${messageOf(error)}${remedyFor(error, nodeId)}`)
    }
  }
  throw signal.reason
}

/** What a pod names as the first members. An only founder that has joined at another pod has lost its volume, and its group exists. */
export function firstMembersOf({ identity, nodeId }: Pick<Pod, 'identity' | 'nodeId'>, founders: readonly string[]): readonly string[] {
  const hasRejoined = founders.length === 1 && readGroupSettings(identity).cluster !== undefined
  return founders.includes(nodeId) && !hasRejoined ? founders : []
}

function remedyFor(error: unknown, nodeId: string): string {
  if (!isDwcpError(error) || error.details['peerCode'] !== 'ERR_SECURITY_NAME_TAKEN') return ''
  return `: if its former volume is lost for good, run "dwcp trust revoke ${nodeId}" in a pod that holds the authority`
}

/** Answers the pods that ask for a token, whenever this one holds the authority, until the signal aborts. */
export async function invitePods(pod: Pod): Promise<void> {
  const { identity, signal } = pod
  for (const tell = onceEach(); !signal.aborted; await pause(pod)) {
    try {
      if (!hasAuthority(identity)) continue
      const entries = await read(pod)
      if (!entries.has(FOUNDED)) await write(pod, FOUNDED, pod.nodeId)
      for (const [nodeId, value] of entries) if (value === ASKING) await invite(pod, nodeId)
    } catch (error) {
      if (!signal.aborted) tell(`new pods cannot be invited: ${messageOf(error)}`)
    }
  }
}

/** This is no part of the loop, because the bundler's form of `using` throws the error of one round again in all later ones. */
async function invite(pod: Pod, nodeId: string): Promise<void> {
  using trust = await openTrustStore(pod.identity)
  const { token } = await trust.invite({ nodeId, domain: 'trusted', lifetimeMs: TOKEN_MS })
  await write(pod, nodeId, `${token} ${pod.address}`)
}

/** The timers of `systemClock` would let the process end while it waits. */
const pause = ({ pollMs = POLL_MS, signal }: Pod): Promise<void> => delay(pollMs, undefined, { signal }).catch(() => undefined)

async function isCertified(directory: string): Promise<boolean> {
  // For `fsGroup`, the kubelet opens all files of a volume to that group, and an identity refuses such files.
  for (const entry of await readdir(directory, { withFileTypes: true }).catch(() => [])) {
    await chmod(directory, 0o700)
    if (entry.isFile()) await chmod(join(directory, entry.name), 0o600)
  }
  if (!hasIdentity(directory)) return false
  using identity = await openIdentity(directory)
  return identity.certificate() !== undefined
}

async function read({ api, secret }: Pod): Promise<ReadonlyMap<string, string>> {
  const { data = {} } = await api.call<{ readonly data?: Readonly<Record<string, string>> }>(secret)
  return new Map(Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]))
}

const write = ({ api, secret }: Pod, key: string, value: string | undefined): Promise<unknown> =>
  api.call(secret, { data: { [key]: value === undefined ? null : Buffer.from(value).toString('base64') } })

/** A loop that fails every two seconds prints each of its messages once. */
function onceEach(): (text: string) => void {
  const told = new Set<string>()
  return (text) => {
    if (!told.has(text)) printNotice(`dwcp: ${text}`)
    told.add(text)
  }
}
