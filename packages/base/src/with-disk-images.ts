import type { WorkloadImage } from '@dwcp/interface'

/** Lends the image of that name to `use`. */
export type ImageReader = <Result>(name: string, use: (image: WorkloadImage) => Promise<Result>) => Promise<Result>

interface DiskImages<Image> {
  readonly diskImage?: Image
  readonly diskImages: Readonly<Record<string, Image>>
}

/** Lends all the disk images of a machine to `use` at once. */
export function withDiskImages<Result>(
  { diskImage, diskImages }: { readonly diskImage: string | undefined; readonly diskImages?: Readonly<Record<string, string>> | undefined },
  read: ImageReader,
  use: (images: DiskImages<WorkloadImage>) => Promise<Result>,
): Promise<Result> {
  const next = ([first, ...rest]: readonly (readonly [string, string])[], lent: DiskImages<WorkloadImage>): Promise<Result> =>
    first === undefined
      ? use(lent)
      : read(first[1], (image) => next(rest, { ...lent, diskImages: { ...lent.diskImages, [first[0]]: image } }))
  const further = Object.entries(diskImages ?? {})
  if (diskImage === undefined) return next(further, { diskImages: {} })
  return read(diskImage, (image) => next(further, { diskImage: image, diskImages: {} }))
}
