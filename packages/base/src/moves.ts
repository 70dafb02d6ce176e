// What the engine of moves and the drivers share. It is an entry of its own, because it needs valibot and MessagePack.
export { BufferPool } from './moves/buffer-pool.js'
export { fileRefusal } from './moves/file-refusal.js'
export { BATCH_PAGES, batchesOf, PAGE_BYTES, PIPED_PAGES, pageRange, union } from './moves/page-lists.js'
export { Count, DigestSchema, Name, parserOf, Reason } from './moves/parser.js'
export { announcedRuns, pipeAll } from './moves/pipe-all.js'
export { decodePipeRun, encodePipeRun, PIPE_EXTENSION, PIPE_PAGE_BYTES, REPLICA_EXTENSION } from './moves/pipe-frame.js'
export { closedError, createRequestClient, isRefusal } from './moves/request-client.js'
export { frameHeader, MAX_FRAME_BYTES, protocolError, readFrames } from './moves/state-framing.js'
