#!/usr/bin/env node
import { EXIT } from './errors.js'
import { runCommandLine } from './run-command-line.js'
import { printNotice } from './terminal/output.js'

/**
 * The errors of writing to a reader that has stopped or a terminal that was closed. They are not reported, and the command still cleans up.
 */
const READER_GONE = ['EPIPE', 'EIO']
let isLost = false
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (isLost || READER_GONE.includes(error.code ?? '')) return
  isLost = true
  printNotice(`dwcp: the result could not be written: ${error.message}`)
  // At this point the command has set its own exit code, which counts if it is an error.
  process.once('exit', () => (process.exitCode ||= EXIT.failed))
})
// There is nowhere left to report this, and a node whose log is on a full disk must go on.
process.stderr.on('error', () => undefined)

void runCommandLine(process.argv.slice(2)).then((status) => {
  process.exitCode = status
})
