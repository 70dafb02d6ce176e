// The entry `@dwcp/native-rdma/internal/pipe` adds what only the repository uses. It promises nothing.

export { namingSource, openPlacedPages, type PlacedPages } from './pipe/named-pages.js'
export { fileSink, imageSink, memorySink, memorySource, nbdSink, nbdSource, processSource } from './pipe/page-ends.js'
export {
  gatherPages,
  type MappedBlock,
  passSocket,
  type QemuLayout,
  type QemuSource,
  qemuSink,
  qemuSource,
  scatterPages,
  whenAllowed,
} from './pipe/qemu-ends.js'
export { hasFileHashes } from './pipe/stored-files.js'
export * from './pipe.js'
