import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import type { DwcpNode, ImageSpec, RunOptions, WorkloadStatus } from '@dwcp/core'
import { DwcpError, isDwcpError, type Logger, type WorkloadImage } from '@dwcp/interface'
import type { Command } from '../command.js'
import { answerWith, type ControlCaller } from '../control/call.js'
import { cliError } from '../errors.js'
import { printNotice } from '../output.js'
import type { ReachedNode } from '../state-directory.js'
import { formatBytes } from '../units.js'
import type { OpenedImage } from './image-flags.js'
import { explainOldNode } from './reach-machine.js'

/** Its base64 fits into one line of the control socket. */
const PIECE_BYTES = 1 << 20
const PROGRESS_MS = 5000

/** Uploads an image to a running node, and starts it. @returns the node's answer */
export async function startImage(
  taker: ReachedNode,
  { image, ...options }: OpenedImage,
  args: { readonly id: string; readonly [field: string]: unknown },
): Promise<unknown> {
  const digest = await uploadImage(taker.caller, image).catch(explainOldNode('--image', taker))
  return taker.caller.call('run-image', { digest, ...options, ...args }).catch((cause: unknown) => {
    if (!isDwcpError(cause, 'ERR_OWNERSHIP_EPOCH')) throw cause
    const name = args.id
    // The node's own advice is for any workload, and to end a machine pulls its plug.
    const advice = `If that is the machine of this image, run "dwcp stop ${name}" first, since "end" pulls its plug. Another image, also a newer version, needs another --id and begins without the data`
    throw new DwcpError('ERR_OWNERSHIP_EPOCH', `${cause.message}. ${advice}`, { cause, details: { workload: name } })
  })
}

/** Sends a node what it lacks of an image. @returns the digest by which a start names it */
async function uploadImage(caller: ControlCaller, image: WorkloadImage): Promise<string> {
  const hash = createHash('sha256')
  for await (const piece of image.stream()) hash.update(piece)
  const file = { digest: hash.digest('hex'), lengthBytes: image.lengthBytes }
  const send = async (piece: object): Promise<number> =>
    answerWith<{ receivedBytes: number }>(await caller.call('image.upload', { ...file, ...piece }), 'receivedBytes').receivedBytes
  let receivedBytes = await send({})
  let offset = 0
  let toldMs = performance.now()
  if (receivedBytes === file.lengthBytes) return file.digest
  for await (const piece of image.stream()) {
    // The node may have the beginning already, from an upload that was cut or from another caller.
    while (receivedBytes < offset + piece.length) {
      if (receivedBytes < offset)
        throw cliError('ERR_CLI_CONTROL', 'the node has dropped the upload, as when many arrive at once: try again')
      const part = Buffer.from(piece.subarray(receivedBytes - offset, receivedBytes - offset + PIECE_BYTES))
      receivedBytes = await send({ offset: receivedBytes, data: part.toString('base64') })
    }
    offset += piece.length
    if (performance.now() - toldMs < PROGRESS_MS) continue
    toldMs = performance.now()
    printNotice(`uploaded ${formatBytes(receivedBytes)} of ${formatBytes(file.lengthBytes)}`)
  }
  return file.digest
}

/** Runs an image on a node in the foreground. It is shut down with that node, as a program would end, unless a keeper can take it. */
export async function attendImage(
  node: DwcpNode,
  spec: ImageSpec,
  options: RunOptions & { readonly id: string; readonly signal: AbortSignal },
  logger: Logger,
): Promise<AsyncDisposable & { finish(): Promise<void> }> {
  const { id, durable, signal } = options
  const here = (): WorkloadStatus | undefined => node.workloads().find((one) => one.id === id && one.state === 'running')
  const hasKeeper = (): boolean => here()?.durable?.keepers.some((keeper) => keeper !== node.id) === true
  // The machine may have outlived a node that was killed. A durable start finds that out by itself.
  if (durable || here() === undefined) {
    const started = await node.run(spec, options).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
    if (started?.isNew === false && started.owner !== node.id) logger.info({}, `${id} exists already, on ${started.owner}`)
    else if (started && durable && !hasKeeper())
      logger.warn({}, `${id} has no keeper, so it outlives a crash but not the loss of this host`)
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
  const { buildKernel, findKernel } = await import('@dwcp/core/machines')
  const { debianPackage, isGiven, isPresent } = findKernel()
  if (!isPresent && !isGiven && existsSync('/usr/bin/apt-get')) printNotice(`building the kernel for images once, from ${debianPackage}`)
  return buildKernel()
}
