/** The kind that every node runs, and the only one of nodes that announce no kinds. */
export const PROGRAM_KIND = 'wasm'
export const MACHINE_KIND = 'qemu'

/** Whether these fields of a spec start the machine of a container image, for the first time or again. */
export const isOfImage = ({ isImage, machine }: Readonly<Record<string, unknown>>): boolean =>
  isImage === true || (typeof machine === 'string' && machine.startsWith('image:'))
