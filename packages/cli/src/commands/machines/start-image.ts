import { existsSync } from 'node:fs'
import type { DwcpNode, ImageSpec, RunOptions, WorkloadStatus } from '@dwcp/core'
import { DwcpError, isDwcpError, type Logger, type WorkloadImage } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith, type ControlCaller } from '../../connection/call.js'
import type { ReachedNode } from '../../connection/state-directory.js'
import { printNotice } from '../../terminal/output.js'
import { formatBytes } from '../../terminal/units.js'
import type { OpenedImage } from './image-flags.js'
import { everyFewSeconds } from './pull-image.js'

/** Uploads an image to a running node, and starts it. @returns the node's answer */
export async function startImage(
  taker: ReachedNode,
  { image, ...options }: OpenedImage,
  args: { readonly id: string; readonly [field: string]: unknown },
): Promise<unknown> {
  const digest = await uploadImage(taker.caller, image)
  return taker.caller.call('run-image', { digest, ...options, ...args }).catch((cause: unknown) => {
    if (!isDwcpError(cause, 'ERR_OWNERSHIP_EPOCH')) throw cause
    const name = args.id
    // The node's own advice is for any workload, and to end a machine pulls its plug.
    const advice = `If that is the machine of this image, run "dwcp stop ${name}" first, since "end" pulls its plug. For a new version of its image, run "dwcp upgrade ${name} --image PATH". Any other image needs another --id`
    throw new DwcpError('ERR_OWNERSHIP_EPOCH', `${cause.message}. ${advice}`, { cause, details: { workload: name } })
  })
}

/** Sends a node what it lacks of an image. @returns the digest by which a start names it */
export async function uploadImage(caller: ControlCaller, image: WorkloadImage, isDisk = false): Promise<string> {
  const machines = await import('@dwcp/core/internal/machines')
  const tell = uploadNotices()
  const call = async (args: Record<string, unknown>): Promise<unknown> => {
    const answer = answerWith<{ receivedBytes: number }>(await caller.call('image.upload', args), 'receivedBytes')
    tell(answer.receivedBytes, image.lengthBytes)
    return answer
  }
  return machines.uploadImage(image, call, { isDisk })
}

/** Returns a function that prints every few seconds how far an upload has come. */
export function uploadNotices(): (sentBytes: number, lengthBytes: number) => void {
  const tell = everyFewSeconds()
  return (sentBytes, lengthBytes) => tell(`uploaded ${formatBytes(sentBytes)} of ${formatBytes(lengthBytes)}`)
}

/** Runs an image on a node in the foreground. It is shut down with that node, as a program would end, unless a keeper can take it. */
export async function attendImage(
  node: DwcpNode,
  spec: ImageSpec & { readonly image: Disposable },
  options: RunOptions & { readonly id: string; readonly signal: AbortSignal },
  logger: Logger,
): Promise<AsyncDisposable & { finish(): Promise<void> }> {
  // The node keeps running, and needs the image no longer.
  using _image = spec.image
  const { id, durable, signal } = options
  const here = (): WorkloadStatus | undefined => node.workloads().find((one) => one.id === id && one.state === 'running')
  const hasKeeper = (): boolean => here()?.durable?.keepers.some((keeper) => keeper !== node.id) === true
  // The machine may have outlived a node that was killed. A durable start finds that out by itself.
  if (durable || here() === undefined) {
    const started = await node.run(spec, options).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
    if (started?.ignored !== undefined) logger.info({}, started.ignored)
    if (started?.isNew === false && started.owner !== node.id) logger.info({}, `${id} exists already, on ${started.owner}`)
    else if (started && durable && !hasKeeper())
      logger.warn({}, `${id} has no replica, so it outlives a crash but not the loss of this host`)
  }
  const stop = async (): Promise<void> => {
    if (here() === undefined || hasKeeper()) return
    await node.operations.call('stop', { workload: id }).catch((error: unknown) => {
      if (!isDwcpError(error, 'ERR_CORE_UNKNOWN_WORKLOAD')) throw error
    })
  }
  return { finish: stop, [Symbol.asyncDispose]: stop }
}

export function addKernelCommand(program: Command): void {
  program
    .command('kernel')
    .summary('build the kernel with which images boot')
    .description(
      'Builds the kernel with which container images boot from Debian’s packages, unless it exists, and prints its folder. On a system that is not Debian, copy that folder from one that is, and name the copy in DWCP_KERNEL.',
    )
    .json()
    .action(async (_flags: object, { output }: Command) => {
      const folder = await prepareKernel()
      output.tell(folder, { folder })
    })
}

/** Builds the kernel if this host lacks it, and says so, since that takes a while. */
export async function prepareKernel(): Promise<string> {
  const { buildKernel, findKernel } = await import('@dwcp/core/internal/machines')
  const { debianPackage, isGiven, isPresent } = findKernel()
  if (!isPresent && !isGiven && existsSync('/usr/bin/apt-get')) printNotice(`building the kernel for images once, from ${debianPackage}`)
  return buildKernel()
}
