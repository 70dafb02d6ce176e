// `npm start`: sets the checkout up and runs `dwcp demo` with the given options. npm passes options only to the last command of a script,
// but the set-up must see `--vm` too.
import { join } from 'node:path'
import { root, show } from './workspace.mjs'

const purpose = process.argv.includes('--vm') ? 'vm' : 'start'
const status = show(process.execPath, [join(root, 'scripts', 'setup.mjs'), '--for', purpose])
if (status !== 0) process.exit(status)
// The demo runs in this process, so that it gets each signal and has cleaned up when npm returns.
process.argv.splice(2, 0, 'demo')
await import(new URL('../packages/cli/dist/main.js', import.meta.url).href)
