// Runs every gate to its end, and fails if one of them fails.
import { sideBySide } from './side-by-side.mjs'

const GATES = ['check:exports', 'typecheck', 'lint', 'check:pack', 'check:api', 'check:unused', 'check:deps']

process.exitCode = await sideBySide(GATES.map((gate) => ({ name: gate, command: ['pnpm', '--silent', 'run', gate] })))
