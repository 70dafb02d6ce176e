// What a caller needs. Unlike the main entry, it does not load @dwcp/core.
export { ControlClient } from './control-client.js'
export { readSpecs } from './specs/read-specs.js'
