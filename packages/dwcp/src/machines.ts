// The entry `@dwcp/core/machines`: virtual machines, for applications that look at their host or make the driver themselves.
export {
  createQemuDriver,
  inspectHost,
  type LibvirtProgress,
  type LibvirtReport,
  type LibvirtSockets,
  type MachineHost,
  machineDirectory,
  type QemuDriverOptions,
} from '@dwcp/migration/qemu'
