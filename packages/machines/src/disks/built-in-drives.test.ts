import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { makeSeed } from './built-in-drives.ts'

const run = (program: string, ...words: readonly string[]): Buffer => execFileSync(program, words)

describe.runIf(['/usr/bin/mtype', '/sbin/fsck.fat', '/sbin/blkid'].every(existsSync))("cloud-init's drive", () => {
  test.each([
    [0, undefined, 928],
    [1, 0, 928],
    [511, 512, 928],
    [513, 1024, 928],
    [192 << 10, 192 << 10, 928],
    [512 << 10, 512 << 10, 1440],
  ])('with files of %s and %s bytes in %i KiB is sound, and other tools read it', (userBytes, networkBytes, kib) => {
    const folder = mkdtempSync(join(tmpdir(), 'dwcp-seed-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const path = join(folder, 'drive')
    const userData = randomBytes(userBytes)
    const networkConfig = networkBytes === undefined ? undefined : randomBytes(networkBytes)
    const volume = makeSeed({ hostname: 'db', userData, networkConfig }, kib << 10)
    // What lies behind the file system is none of its business.
    writeFileSync(path, Buffer.concat([volume, randomBytes((1440 - kib) << 10)]))
    const read = (name: string): Buffer => run('mtype', '-i', path, `::${name}`)

    expect(String(run('/sbin/blkid', '-p', path))).toMatch(/ LABEL="CIDATA".* TYPE="vfat"/)
    expect(String(run('/sbin/fsck.fat', '-nv', path))).toContain(`${2 * kib} sectors total`)
    const names = ['meta-data', 'user-data', ...(networkConfig ? ['network-config'] : []), ...(userBytes ? ['vendor-data'] : [])]
    expect(String(run('mdir', '-b', '-i', path))).toBe(names.map((name) => `::/${name}\n`).join(''))
    expect(JSON.parse(String(read('meta-data')))).toEqual({
      'instance-id': expect.stringMatching(/^[\da-f-]{36}$/),
      'local-hostname': 'db',
    })
    expect(read('user-data').equals(userData)).toBe(true)
    if (networkConfig) expect(read('network-config').equals(networkConfig)).toBe(true)
  })
})
