// The entry `@dwcp/core/machines`: virtual machines, for applications that look at their host or make the driver themselves.
export {
  createQemuDriver,
  type ImageSecrets,
  inspectHost,
  type LibvirtProgress,
  type LibvirtReport,
  type MachineHost,
  openDiskImage,
  openImage,
  type PullOptions,
  pullImage,
  type QemuDriverOptions,
  type SecretsOf,
} from '@dwcp/machines'
