// Runs each check as a process in the application's folder, on Linux under Wine. A check fails by its exit code.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The longest come first, since two run at a time. */
const CHECKS = ['kills', 'demo', 'group', 'command', 'renames', 'files', 'readme']
/** This only ends a check that hangs. Wine is ten times slower on a busy host. */
const CHECK_TIMEOUT_MS = 600_000
/**
 * Wine would offer to download Mono and Gecko, add menu entries, and write messages of its own. Its debugger may let a process that has
 * crashed end with 0. Without a locale, its file names are ASCII.
 */
const WINE = { WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe,winedbg.exe=', WINEDEBUG: '-all', LC_ALL: 'C.UTF-8' }

const [application, ...given] = process.argv.slice(2)
const isWine = process.platform === 'linux'
const env = { ...process.env, NO_COLOR: '1', ...(isWine && WINE) }
const names = given.length > 0 ? given : CHECKS
const failed = []
try {
  if (isWine) await startWine()
  const waiting = names.values()
  await Promise.all([runEach(waiting), runEach(waiting)])
} finally {
  // This ends the processes of our own prefix, and no others.
  if (isWine) for (const flag of ['--kill', '--wait']) await run('wineserver', flag)
}
for (const name of failed) console.log(`failed: the check ${name} ${isWine ? 'under Wine' : `on ${process.platform}`}`)
console.log(`${names.length - failed.length} passed, ${failed.length} failed`)
process.exitCode = failed.length === 0 ? 0 : 1

/** Node needs Windows 10. The server stays, or else Wine would boot again for each check. */
async function startWine() {
  for (const command of ['wineserver --persistent', 'wine winecfg -v win10']) {
    const { isPassed, text } = await run(...command.split(' '))
    if (!isPassed) throw new Error(`${command} has failed; are wine and wine64 installed? ${text}`)
  }
}

async function runEach(waiting) {
  for (const name of waiting) {
    const startMs = performance.now()
    const { isPassed, text } = await run(...(isWine ? ['wine', 'node.exe'] : [process.execPath]), `check-${name}.mjs`)
    console.log(`${isPassed ? '✓' : '✗'} ${name}, ${((performance.now() - startMs) / 1000).toFixed(0)} s: ${text.trim()}`)
    if (!isPassed) failed.push(name)
  }
}

/** The output goes to a file, since node.exe cannot write to a pipe of Linux. */
async function run(file, ...words) {
  const log = join(application, `${crypto.randomUUID()}.log`)
  const output = openSync(log, 'a')
  const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS)
  const child = spawn(file, words, { cwd: application, env, stdio: ['ignore', output, output], signal, killSignal: 'SIGKILL' })
  closeSync(output)
  const [status, problem] = await once(child, 'exit').catch((error) => [1, String(error.cause ?? error)])
  return { isPassed: status === 0, text: `${readFileSync(log, 'utf8')}${problem ?? ''}` }
}
