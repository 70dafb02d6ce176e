import * as v from 'valibot'

/** An image as QEMU and qemu-img describe it. */
export interface Image {
  /** A path, a URL, or `json:` and the options that it was opened with. */
  readonly filename: string
  readonly format: string
  readonly 'virtual-size': number
  readonly snapshots?: readonly { readonly name: string }[] | undefined
  readonly 'format-specific'?: unknown
  readonly 'backing-image'?: Image | undefined
}

export const ImageSchema: v.GenericSchema<Image> = v.object({
  filename: v.string(),
  format: v.string(),
  'virtual-size': v.number(),
  snapshots: v.optional(v.array(v.object({ name: v.string() }))),
  'format-specific': v.optional(v.unknown()),
  'backing-image': v.optional(v.lazy(() => ImageSchema)),
})

const OPTIONS = 'json:'

/**
 * Finds the files that the bytes of an image come from: its own, its extents or its data file, and those of its bases.
 * `window` says where it begins in them, if that is not their start.
 */
export function filesOfImage(top: Image): { readonly names: readonly string[]; readonly window: string } {
  const names = new Set<string>()
  let window = ''
  for (let image: Image | undefined = top; image !== undefined; image = image['backing-image']) {
    const { filename } = image
    const own = filename.startsWith(OPTIONS) ? valuesOf(filename.slice(OPTIONS.length), 'filename') : []
    const parts = valuesOf(JSON.stringify(image['format-specific'] ?? null), 'filename', 'data-file')
    for (const name of [...(own.length > 0 ? own : [filename]), ...parts]) names.add(name)
    if (own.length > 0) for (const offset of valuesOf(filename.slice(OPTIONS.length), 'offset')) window += ` from byte ${offset}`
  }
  return { names: [...names], window }
}

/** The values that a text of JSON has under these keys, at any depth. */
function valuesOf(json: string, ...keys: readonly string[]): readonly string[] {
  const values: string[] = []
  JSON.parse(json, (key, value: unknown) => {
    if (keys.includes(key)) values.push(String(value))
    return value
  })
  return values
}
