// The entry `@dwcp/core/machines`: virtual machines, for applications that look at their host or make the driver themselves.
export {
  buildKernel,
  createQemuDriver,
  findKernel,
  type ImageKernel,
  type ImageReach,
  type ImageSecrets,
  imageReach,
  inspectHost,
  type LibvirtProgress,
  type LibvirtReport,
  type LibvirtSockets,
  type MachineHost,
  machineDirectory,
  openDiskImage,
  openImage,
  type PullOptions,
  pullImage,
  type QemuDriverOptions,
  readOffer,
  type SecretsOf,
} from '@dwcp/migration/qemu'
export { uploadImage } from './kinds/image-upgrade.js'
