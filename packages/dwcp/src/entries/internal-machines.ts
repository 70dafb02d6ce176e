// The entry `@dwcp/core/internal/machines` adds what only the repository uses. It promises nothing.

export {
  buildKernel,
  findKernel,
  type ImageKernel,
  imageReach,
  inspectBridge,
  type LibvirtSockets,
  machineDirectory,
  readOffer,
} from '@dwcp/machines/internal'
export { uploadImage } from '../kinds/image-upgrade.js'
export * from './machines.js'
