import type { WorkloadImage } from '@dwcp/interface'
import { listenForInterruption } from '../../terminal/interruption.js'
import { printNotice } from '../../terminal/output.js'
import { formatBytes } from '../../terminal/units.js'

const PROGRESS_MS = 5000

/** Opens what `--image` names, which is pulled first if it is in a registry. */
export async function obtainImage(source: string): Promise<WorkloadImage & Disposable> {
  if (source.startsWith('docker://')) return pullImage(source)
  const { openImage } = await import('@dwcp/core/machines')
  return { ...(await openImage(source)), [Symbol.dispose]: () => undefined }
}

/** Pulls an image, prints how far that has come, and cleans up after Ctrl-C. */
export async function pullImage(source: string): Promise<WorkloadImage & Disposable> {
  const machines = await import('@dwcp/core/machines')
  using signal = listenForInterruption()
  printNotice(`pulling ${source}`)
  const tell = everyFewSeconds()
  return await machines.pullImage(source, { signal, onProgress: (receivedBytes) => tell(`pulled ${formatBytes(receivedBytes)}`) })
}

/** Returns a function that prints its notice only if the first call or the last notice is some seconds ago. */
export function everyFewSeconds(): (notice: string) => void {
  let toldMs: number | undefined
  return (notice) => {
    toldMs ??= performance.now()
    if (performance.now() - toldMs < PROGRESS_MS) return
    toldMs = performance.now()
    printNotice(notice)
  }
}
