// Tests that no source decides by the words of a message or a reason, since rewording one must never change what DWCP does.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { root } from './workspace.mjs'

const PROSE = String.raw`(?:\b(?:message|reason|why|ended|problem|stderr)|(?:messageOf|reasonOf)\(\w+\))`
const READS_PROSE = new RegExp(
  String.raw`${PROSE}\??\.(?:startsWith|endsWith|includes|indexOf|match)\(['"\x60/]|(?:/[a-z]*|[A-Z_]{3,})\.(?:test|exec)\((?:\w+\.)?${PROSE}\)`,
)

/** The files that may read a message, each with the author of that message. None of these authors gives a code. */
const READERS: Readonly<Record<string, string>> = {
  'cli/src/commands/doctor/addon-checks.ts': 'the addon, and only the wording of a hint depends on it',
  'cli/src/commands/moves/virsh.ts': 'virsh',
  'control/src/backup/place.ts': 'restic',
  'interface/src/older-messages.ts': 'released nodes',
  'machines/src/backup/archive-file.ts': 'the addon',
  'machines/src/containers/compression.ts': 'zlib, and only the wording of a refusal depends on it',
  'machines/src/qemu/own-server.ts': 'QEMU, and only the wording of a refusal depends on it',
  'machines/src/qemu/stream/nbd-client.ts': 'the C library, through the addon',
  'migration/src/engine/left-baselines.ts': 'the addon gives only the text of an error number',
  'program/src/messages/values.ts': 'the JavaScript engines, and only the wording of a refusal depends on it',
  'wasm/src/durable/log/piped-pages.ts': 'the addon',
  'wasm/src/durable/log/recovery.ts': 'V8',
}

test('only the listed files read the words of a message', () => {
  const packages = join(root, 'packages')
  const sources = readdirSync(packages).flatMap((name) =>
    readdirSync(join(packages, name, 'src'), { recursive: true, encoding: 'utf8' }).map((file) => `${name}/src/${file}`),
  )
  const readers = sources
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .filter((file) => READS_PROSE.test(readFileSync(join(packages, file), 'utf8')))
  expect(readers.sort()).toEqual(Object.keys(READERS))
})
