export {
  type CarryOptions,
  type LibvirtProgress,
  LibvirtRelay,
  type LibvirtRelayOptions,
  type LibvirtReport,
  type LibvirtSockets,
} from './libvirt/libvirt-relay.js'
export { writeReceivedArchive } from './qemu/backup/archive-file.js'
export { inspectArchive } from './qemu/backup/machine-archives.js'
export { createQemuDriver, type QemuDriverOptions } from './qemu/driver/qemu-driver.js'
export type { MachineErrorCode } from './qemu/errors.js'
export { inspectHost, type MachineHost } from './qemu/host.js'
export type { ImageSecrets } from './qemu/images/image-settings.js'
export type { SecretsOf } from './qemu/images/image-start.js'
export { buildKernel, findKernel, type ImageKernel } from './qemu/images/kernel.js'
export { openImage } from './qemu/images/open-image.js'
export { machineDirectory } from './qemu/machine-files.js'
