import type { NativeHandle } from './native-handle.js'

type Endpoint = NativeHandle<'endpoint'>
type Link = NativeHandle<'link'>
type Region = NativeHandle<'region'>

/** The exports of native/binding/addon_fabric.cc. A returned string is the reason for a failure. An empty host means the first device. */
export interface FabricAddon {
  fabricProbe(provider: string): { readonly version: string; readonly memlockBytes: number; readonly hasDevice: boolean } | string
  fabricOpen(provider: string, host: string): Promise<Endpoint | string>
  fabricPrepareCarrier(provider: string, host: string, takesAnyDevice: boolean): Promise<NativeHandle<'carrier'> | string>
  /** Accepts notifications with this token, and calls `announce` when there is something to take. @returns the endpoint's name. */
  fabricStart(endpoint: Endpoint, token: Uint8Array, announce: () => void): Uint8Array
  /** @returns undefined if the device cannot keep peers from writing into a region that they may only read. */
  fabricAllocate(
    endpoint: Endpoint,
    lengthBytes: number,
    isReadable: boolean,
    isWritable: boolean,
    pins: boolean,
  ): { readonly handle: Region; readonly buffer: ArrayBuffer; readonly remote: Uint8Array } | string | undefined
  fabricRevoke(region: Region): void
  fabricConnect(endpoint: Endpoint, name: Uint8Array): Link | string
  fabricDisconnect(endpoint: Endpoint, link: Link): void
  /** `pieces` has an offset, a remote offset and a length for each. @returns false if one is out of bounds. */
  fabricTransfer(
    endpoint: Endpoint,
    link: Link,
    job: number,
    region: Region,
    remote: Uint8Array,
    pieces: Float64Array,
    reads: boolean,
  ): boolean
  fabricNotify(endpoint: Endpoint, link: Link, job: number, token: Uint8Array, value: number): boolean
  /** Polls for up to `patienceUs`. @returns the number and the error of each finished job. Job 0 is the closing of the endpoint. */
  fabricTakeFinished(endpoint: Endpoint, patienceUs: number): readonly number[]
  /** Polls likewise. @returns the values, or else how many were dropped. If there is neither, the next one is announced. */
  fabricTakeNotifications(endpoint: Endpoint, patienceUs: number): Float64Array | number | undefined
  fabricDescribe(error: number): string
  fabricClose(endpoint: Endpoint): void
  /** Ends the announcements, which keep the event loop alive. */
  fabricRelease(endpoint: Endpoint): void
}
