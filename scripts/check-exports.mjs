// Runs publint and "Are the types wrong?" on what would be published.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { packAll } from './pack.mjs'
import { capture } from './workspace.mjs'

const destination = mkdtempSync(join(tmpdir(), 'dwcp-exports-'))
try {
  for (const { name, tarball } of packAll(destination)) {
    // The profile leaves out Node 10, which does not know `exports`.
    const complaints = [
      complaintOf('publint', ['run', tarball, '--strict']),
      complaintOf('attw', [tarball, '--profile', 'node16', '--format', 'ascii', '--no-emoji']),
    ].filter((one) => one !== undefined)
    console.log(`check:exports: ${name} is ${complaints.length === 0 ? 'right' : 'wrong'}`)
    for (const complaint of complaints) console.error(complaint)
    if (complaints.length > 0) process.exitCode = 1
  }
} finally {
  rmSync(destination, { recursive: true, force: true })
}

/** Returns what a tool finds wrong with a tarball, or undefined if it finds nothing. */
function complaintOf(tool, parameters) {
  try {
    capture(tool, parameters)
    return undefined
  } catch (error) {
    return error.message
  }
}
