export { writeReceivedArchive } from './machines/backup/archive-file.js'
export { inspectArchive } from './machines/backup/machine-archives.js'
export { type BridgeLack, inspectBridge } from './machines/bridge-host.js'
export type { ImageSecrets } from './machines/containers/image-settings.js'
export type { SecretsOf } from './machines/containers/image-start.js'
export { buildKernel, findKernel, type ImageKernel } from './machines/containers/kernel.js'
export { openImage } from './machines/containers/open-image.js'
export { idOfImage } from './machines/containers/same-start.js'
export { createQemuDriver, type QemuDriverOptions } from './machines/driver/qemu-driver.js'
export type { MachineErrorCode } from './machines/errors.js'
export { inspectHost, type MachineHost } from './machines/host.js'
export { openDiskImage } from './machines/inline/disk-image.js'
export {
  type CarryOptions,
  type LibvirtProgress,
  LibvirtRelay,
  type LibvirtRelayOptions,
  type LibvirtReport,
  type LibvirtSockets,
} from './machines/libvirt/libvirt-relay.js'
export { machineDirectory } from './machines/machine-files.js'
export { type ImageReach, imageReach, readOffer } from './machines/processor-offers.js'
export { type PullOptions, pullImage } from './machines/registry/pull-image.js'
