// A machine with `diskImage` is made once. Its node takes the other keys of its spec at each start, so the loop never stops it for a change.
import { type ImageReader, messageOf, withDiskImages } from '@dwcp/base'
import type { RunOptions } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import { inlineOptionsOf } from '../specs/image-specs.js'
import { fileOf, obtainImage } from '../store/image-copies.js'
import type { Parts } from './parts.js'

/** Starts a machine, with its disk images only if no node has its disks. */
export async function startInline(
  parts: Parts,
  images: Parameters<typeof withDiskImages>[0],
  options: RunOptions & { readonly id: string; readonly signal: AbortSignal },
): Promise<void> {
  const { node } = parts
  const { id: machine, signal } = options
  if (node.backups.machines.list().some(({ id, sizeBytes }) => id === machine && sizeBytes !== 0))
    return void (await node.run({ machine }, options))
  const read: ImageReader = (image, use) => obtainImage(parts, image, signal).then(() => node.images.read(fileOf(image), use))
  await withDiskImages(images, read, (lent) => node.run({ machine, ...lent }, options))
}

/**
 * Returns a task that tells the machines of this node what their specs say, so that a difference shows as pending. The task returns
 * whether one is still to be told.
 */
export function followInlineSpecs({ contents, logger, node, ownCallers, store }: Parts): () => Promise<boolean> {
  /** The revision and the epoch for which each machine was told. */
  let told = new Set<string>()
  return async () => {
    const former = told
    told = new Set()
    let machines = 0
    for (const { epoch, workload } of node.ownership.allKnown(node.id)) {
      const declared = contents.declared.get(workload)
      const inline = declared && !declared.isDeleted && inlineOptionsOf(declared.spec)
      if (!inline || node.workloads(workload)[0]?.state !== 'running') continue
      machines++
      const key = `${workload} ${declared.revision} ${epoch}`
      const caller = { signal: store.closing }
      ownCallers.add(caller)
      try {
        if (!former.has(key)) await node.operations.call('change-machine', { workload, inline }, caller)
      } catch (error) {
        // One that moves, stands still or is stopping is asked again.
        if (isDwcpError(error) && (error.retryable || error.code === 'ERR_MACHINE_STATE')) continue
        if (!isDwcpError(error, 'ERR_CORE_UNSUPPORTED')) logger.warn({ workload }, `${workload} cannot take its spec: ${messageOf(error)}`)
      }
      told.add(key)
    }
    return told.size < machines
  }
}
