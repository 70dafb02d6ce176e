import { MAX_LOG_BYTES, WASI_FUNCTIONS } from '../module/host-functions.js'

/** What WASI needs of a program's host. */
export interface WasiHost {
  /** @throws RangeError outside of the memory */
  view(pointer: number, lengthBytes: number): Uint8Array
  nowMs(isTimeOfDay: boolean): number
  fillRandom(bytes: Uint8Array): void
  log(text: string): void
}

const ERRNO = { success: 0, badf: 8, nosys: 52 } as const
const REALTIME = 0
const IOVEC_BYTES = 8

/** The part of WASI preview 1 that needs no state outside of the workload. Every other function returns `NOSYS`. */
export function wasiImports(host: WasiHost): Readonly<Record<string, unknown>> {
  const data = (pointer: number, lengthBytes: number): DataView => {
    const { buffer, byteOffset } = host.view(pointer, lengthBytes)
    return new DataView(buffer, byteOffset, lengthBytes)
  }
  const giveNone = (countAt: number, bytesAt: number): number => {
    for (const at of [countAt, bytesAt]) data(at, 4).setUint32(0, 0, true)
    return ERRNO.success
  }
  return {
    ...Object.fromEntries([...WASI_FUNCTIONS.keys()].map((name) => [name, () => ERRNO.nosys])),
    args_sizes_get: giveNone,
    environ_sizes_get: giveNone,
    args_get: () => ERRNO.success,
    environ_get: () => ERRNO.success,
    sched_yield: () => ERRNO.success,
    // The C library looks for directories until it gets this.
    fd_prestat_get: () => ERRNO.badf,
    clock_time_get: (clock: number, _precision: bigint, at: number) => {
      data(at, 8).setBigUint64(0, BigInt(Math.floor(host.nowMs(clock === REALTIME) * 1000)) * 1000n, true)
      return ERRNO.success
    },
    random_get: (pointer: number, lengthBytes: number) => {
      host.fillRandom(host.view(pointer, lengthBytes))
      return ERRNO.success
    },
    fd_write: (descriptor: number, partsAt: number, count: number, writtenAt: number) => {
      if (descriptor !== 1 && descriptor !== 2) return ERRNO.badf
      const list = data(partsAt, IOVEC_BYTES * (count >>> 0))
      const logged: Uint8Array[] = []
      let writtenBytes = 0
      for (let at = 0; at < list.byteLength; at += IOVEC_BYTES) {
        const part = host.view(list.getUint32(at, true), list.getUint32(at + 4, true))
        if (writtenBytes < MAX_LOG_BYTES) logged.push(part.subarray(0, MAX_LOG_BYTES - writtenBytes))
        writtenBytes += part.length
      }
      const text = Buffer.concat(logged).toString().trimEnd()
      if (text !== '') host.log(text)
      data(writtenAt, 4).setUint32(0, writtenBytes, true)
      return ERRNO.success
    },
    poll_oneoff: () => {
      throw new Error('it sleeps or waits inside of a slice; return from step and use wake')
    },
    proc_exit: (status: number) => {
      throw new Error(`it has exited with status ${status}`)
    },
  }
}
