/** The versions and the volumes of the machine of a container image. An ID is the SHA-256 of an image's configuration, as in Docker. */
export interface ImageStatus {
  /** The version that has passed its health gate last. It runs, unless another is on trial. */
  readonly id: string
  /** The text that was given with that version. */
  readonly label?: string
  /** The version that is on trial, or will be at the next boot. */
  readonly trialId?: string
  /** The version that `revert` goes back to. */
  readonly formerId?: string
  /** Present if the last new version was taken back. */
  readonly failure?: { readonly id: string; readonly reason: string }
  /** `disk` is the number by which `grow-disk` knows a volume. `path` is empty if the version that runs does not mount it. */
  readonly volumes: readonly { readonly name: string; readonly path: string; readonly disk: number; readonly sizeBytes: number }[]
}
