export { writeReceivedArchive } from './backup/archive-file.js'
export { inspectArchive } from './backup/machine-archives.js'
export type { ImageSecrets } from './containers/image-settings.js'
export type { SecretsOf } from './containers/image-start.js'
export { buildKernel, findKernel, type ImageKernel } from './containers/kernel.js'
export { openImage } from './containers/open-image.js'
export { type PullOptions, pullImage } from './containers/registry/pull-image.js'
export { idOfImage } from './containers/same-start.js'
export { openDiskImage } from './disk-images/disk-image.js'
export type { MachineErrorCode } from './errors.js'
export {
  type CarryOptions,
  type LibvirtProgress,
  LibvirtRelay,
  type LibvirtRelayOptions,
  type LibvirtReport,
  type LibvirtSockets,
} from './libvirt/libvirt-relay.js'
export { type BridgeLack, inspectBridge } from './qemu/bridge-host.js'
export { createQemuDriver, type QemuDriverOptions } from './qemu/driver/qemu-driver.js'
export { inspectHost, type MachineHost } from './qemu/host.js'
export { machineDirectory } from './qemu/machine-files.js'
export { type ImageReach, imageReach, readOffer } from './qemu/processor-offers.js'
