export { borrowDescriptor } from './pipe/borrow-descriptor.js'
export { type DiskIndex, openDiskIndex, openReferredPages, type ReferredPages } from './pipe/disk-references.js'
export { holdThreads } from './pipe/hold-threads.js'
export { namingSource, openPlacedPages, type PlacedPages } from './pipe/named-pages.js'
export {
  type FileExtent,
  type FilePart,
  fileSink,
  fileSource,
  imageSink,
  memorySink,
  memorySource,
  nbdSink,
  nbdSource,
  processSource,
} from './pipe/page-ends.js'
export { type CopyOptions, copyRuns, openPipe, type Pipe, pipeBackend } from './pipe/pipe.js'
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
export type { RunResult, Stage } from './pipe/run-result.js'
export { createFileHash, type FileHashOptions, hasFileHashes, recordSink } from './pipe/stored-files.js'
