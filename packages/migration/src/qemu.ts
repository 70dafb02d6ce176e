export {
  type CarryOptions,
  type LibvirtProgress,
  LibvirtRelay,
  type LibvirtRelayOptions,
  type LibvirtReport,
  type LibvirtSockets,
} from './libvirt/libvirt-relay.js'
export type { MachineErrorCode } from './qemu/errors.js'
export { inspectHost, type MachineHost } from './qemu/host.js'
export { machineDirectory } from './qemu/machine-files.js'
export { createQemuDriver, type QemuDriverOptions } from './qemu/qemu-driver.js'
