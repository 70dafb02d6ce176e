// The entry `@dwcp/wasm/internal/durable` adds what only the repository uses. It promises nothing.

export { inspectCheckpoint } from './durable/log/checkpoint-copies.js'
export { sha256OfFile } from './durable/log/checkpoint-file.js'
export { writeReceivedCheckpoint } from './durable/log/checkpoint-writer.js'
export { settingsOf } from './durable/log/durable-settings.js'
export { type LoadedObjects, loadObjects } from './durable/primary/load-objects.js'
export * from './durable.js'
export { hasUpgradedMethod } from './fields/upgraded-method.js'
export { programDigest } from './module/shared-modules.js'
