export {
  type CarryOptions,
  type LibvirtProgress,
  LibvirtRelay,
  type LibvirtRelayOptions,
  type LibvirtReport,
  type LibvirtSockets,
} from './libvirt/libvirt-relay.js'
export { createQemuDriver, type QemuDriverOptions } from './qemu/driver/qemu-driver.js'
export type { MachineErrorCode } from './qemu/errors.js'
export { inspectHost, type MachineHost } from './qemu/host.js'
export { machineDirectory } from './qemu/machine-files.js'
