import type { NodeId, WorkloadImage } from '@dwcp/interface'

/** The container images that a node keeps on its disk for the specs of its group. Each is named by the SHA-256 of its tar file. */
export interface ImageAccess {
  /** The digests of the images that this node has, each with the time of day at which it has got it last. */
  list(): Promise<ReadonlyMap<string, number>>
  /** Keeps a file of `image.upload`. @returns false if this node has neither the whole upload nor the image */
  keep(digest: string): Promise<boolean>
  /** Gets an image from another node, unless this one has it. Its digest is verified. @throws `ERR_CORE_NO_IMAGE`, `ERR_CORE_NO_ANSWER` */
  fetch(digest: string, from: NodeId, signal: AbortSignal): Promise<void>
  /** Calls `use` with an image, which is not removed meanwhile. @throws `ERR_CORE_NO_IMAGE` */
  read<Result>(digest: string, use: (image: WorkloadImage) => Promise<Result>): Promise<Result>
  /** Deletes an image, unless it is being read. */
  remove(digest: string): Promise<void>
  /** Checks the options of an image, such as `ports`, if this node runs machines. @throws `ERR_MACHINE_DEFINITION` */
  check(options: Readonly<Record<string, unknown>>): Promise<void>
}
