// What replication and the drivers share. It is an entry of its own, so that a node without durable workloads does not load it.
export { Gate } from './durable/gate.js'
export { durableSettings, Positive, SettingsSchema } from './durable/settings.js'
