// Every file and stream that a package reads whole has a limit. Sources use `readFileLimited` and `readStreamLimited` of @dwcp/base.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { publishable } from './workspace.mjs'

const UNLIMITED = /\breadFile(Sync)?\(|node:stream\/consumers|createInterface\(/
/** The kernel's files are short. */
const EXEMPT_LINE = /['`]\/proc\//
const EXEMPT_FILE = /\.test\.ts$/

/** The other places that read without those functions, by what limits them. */
const LIMITED_BY = {
  'the package, which ships the file': [
    'ass/documents/bounded-automerge.ts',
    'gateway/sockets/socket-routes.ts',
    'wasm/driver/bundled-programs.ts',
    'program/builder/build-program.ts',
  ],
  'the terminal, whose line it is': ['cli/commands/confirm.ts', 'cli/commands/settings/env-commands.ts'],
  'its length, which is checked first': ['cli/dashboard/routes.ts', 'security/record-file.ts'],
  'the size of the machine that the group has agreed on': ['ass/strong/map-machine.ts'],
  'a process of our own, whose answer it is': [
    'cli/connection/child.ts',
    'cli/demo/guest/guest-shell.ts',
    'machines/disks/image-map.ts',
    'machines/disk-images/whole-image.ts',
    'machines/qemu/qmp.ts',
  ],
}

test('a source that reads a whole file or stream gives a limit, or is listed with what limits it', () => {
  const unlimited = publishable().flatMap(({ directory, folder }) =>
    readdirSync(join(directory, 'src'), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !EXEMPT_FILE.test(file))
      .filter((file) => {
        const lines = readFileSync(join(directory, 'src', file), 'utf8').split('\n')
        return lines.some((line) => UNLIMITED.test(line) && !EXEMPT_LINE.test(line) && !line.trimStart().startsWith('*'))
      })
      .map((file) => `${folder}/${file}`),
  )
  expect(unlimited.toSorted()).toEqual(Object.values(LIMITED_BY).flat().toSorted())
})
