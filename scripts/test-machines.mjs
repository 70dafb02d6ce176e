// Runs the long tests of virtual machines, or the one that the first argument names.
// - `faults` moves a Linux guest through 200 random kills, cuts and cancels, and compares its memory and disk each time.
//   DWCP_MACHINE_FAULTS sets another number.
// - `durable` takes a durable machine through 200 kills, cuts and moves, and judges the answers of its Redis.
//   DWCP_DURABLE_FAULTS sets another number.
// - `debian` types docs/guides/debian.md with a real Debian system. It needs root.
import { join } from 'node:path'
import { debianSystem, GUIDE, SYSTEM } from './debian-system.mjs'
import { installSystemPackages } from './system-packages.mjs'
import { root, show, toolEnv } from './workspace.mjs'

/** An emulated Debian may take this long to boot on a busy host. */
const BOOT_MS = 20 * 60_000

const PARTS = {
  faults(words) {
    const env = { DWCP_MACHINE_FAULTS: '200', ...toolEnv }
    return show(process.execPath, [join(root, 'scripts', 'test.mjs'), 'packages/cli/test/machines/random-faults', ...words], { env })
  },
  durable(words) {
    const env = { DWCP_DURABLE_FAULTS: '200', ...toolEnv }
    return show(process.execPath, [join(root, 'scripts', 'test.mjs'), 'packages/cli/test/machines/durable-oracle', ...words], { env })
  },
  debian() {
    installSystemPackages('debian')
    const env = { ...toolEnv, DWCP_MANUAL_BLOCK_MS: `${BOOT_MS}`, DWCP_MANUAL_FOLDER: `${debianSystem()}:${SYSTEM}` }
    const apart = ['--mount', '--net', '--pid', '--fork', '--kill-child']
    // The shell reaps the processes that the page's commands leave behind.
    return show('unshare', [...apart, 'sh', '-c', '"$0" "$@"; exit $?', process.execPath, join(root, 'scripts', 'manual.mjs'), GUIDE], {
      env,
    })
  },
}

const words = process.argv.slice(2)
const [first = '', ...others] = words
process.exit(
  first === 'faults' || first === 'durable' || first === 'debian'
    ? PARTS[first](others)
    : PARTS.faults(words) || PARTS.durable(words) || PARTS.debian(),
)
