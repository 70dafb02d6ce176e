// The entry `@dwcp/machines/internal` adds what only the repository uses. It promises nothing.

export { writeReceivedArchive } from './backup/archive-file.js'
export { inspectArchive } from './backup/machine-archives.js'
export { buildKernel, findKernel, type ImageKernel } from './containers/kernel.js'
export { idOfImage } from './containers/same-start.js'
export * from './index.js'
export { LibvirtRelay, type LibvirtRelayOptions, type LibvirtSockets } from './libvirt/libvirt-relay.js'
export { inspectBridge } from './qemu/bridge-host.js'
export { machineDirectory } from './qemu/machine-files.js'
export { imageReach, readOffer } from './qemu/processor-offers.js'
