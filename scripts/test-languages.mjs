// Builds the reference's examples in Rust, Go and C, and runs each through a move and a kill. Go 1.24 or later must be on the PATH.
import { join } from 'node:path'
import { root, show, toolEnv } from './workspace.mjs'

const words = [join(root, 'scripts', 'test.mjs'), 'packages/dwcp/test/durable/languages', ...process.argv.slice(2)]
process.exit(show(process.execPath, words, { env: { DWCP_LANGUAGES: '1', ...toolEnv } }))
