// The entry `@dwcp/core/machines`: virtual machines, for applications that look at their host or make the driver themselves.
export {
  buildKernel,
  createQemuDriver,
  findKernel,
  type ImageKernel,
  type ImageSecrets,
  inspectHost,
  type LibvirtProgress,
  type LibvirtReport,
  type LibvirtSockets,
  type MachineHost,
  machineDirectory,
  openImage,
  type QemuDriverOptions,
  type SecretsOf,
} from '@dwcp/migration/qemu'
