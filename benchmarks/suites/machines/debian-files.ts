import { createHash } from 'node:crypto'
import { lstatSync, realpathSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CorpusAbsent, corpusFile, withScratch } from '../../corpora/corpora-folder.js'
import { runProgram } from '../../harness/program.js'

const PAGE_BYTES = 4096
const PATHS: Readonly<Record<'programs' | 'system', RegExp>> = {
  programs: /^(\/usr)?\/(s?bin|lib|libexec)\//,
  system: /^\/(usr|s?bin|lib)\//,
}

/**
 * Returns a tar file with files of the Debian packages that this host has installed: whole packages in the order of a hash of their names,
 * until their pages add up to `bytes`. The files depend on the host, but every contender gets the same ones.
 */
export function debianFiles(kind: keyof typeof PATHS, bytes: number): Promise<string> {
  return corpusFile(`machines/${kind}-${bytes}.tar`, (path) =>
    withScratch(async (folder) => {
      await writeFile(join(folder, 'list'), (await chooseFiles(PATHS[kind], bytes)).map((file) => `${file.slice(1)}\0`).join(''))
      await runProgram('tar', ['-cf', path, '-C', '/', '--null', '-T', join(folder, 'list')])
    }),
  )
}

/** Returns a sparse image of twice that size, with an ext4 file system that holds such files. */
export async function debianDisk(fileBytes: number): Promise<{ readonly path: string; readonly bytes: number }> {
  const bytes = 2 * fileBytes
  const path = await corpusFile(`machines/system-${fileBytes}.img`, (image) =>
    withScratch(async (folder) => {
      await mkdir(join(folder, 'root'))
      await runProgram('tar', ['-xf', await debianFiles('system', fileBytes), '-C', join(folder, 'root')])
      await runProgram('/sbin/mkfs.ext4', ['-q', '-b', String(PAGE_BYTES), '-d', join(folder, 'root'), image, `${bytes / 1024}k`])
    }),
  )
  return { path, bytes }
}

async function chooseFiles(pattern: RegExp, bytes: number): Promise<readonly string[]> {
  const chosen = new Map<number, string>()
  let leftBytes = bytes
  for (const name of await debianPackages()) {
    for (const file of (await runProgram('dpkg-query', ['--listfiles', name])).stdout.split('\n')) {
      const facts = pattern.test(file) ? lstatSync(file, { throwIfNoEntry: false }) : undefined
      if (facts === undefined || !facts.isFile() || chosen.has(facts.ino) || facts.size > leftBytes) continue
      chosen.set(facts.ino, realpathSync(file))
      leftBytes -= Math.ceil(facts.size / PAGE_BYTES) * PAGE_BYTES
      if (leftBytes <= 0) return [...chosen.values()]
    }
  }
  throw new CorpusAbsent(`the packages of this host have ${bytes - leftBytes} bytes of such files, and ${bytes} are needed`)
}

async function debianPackages(): Promise<readonly string[]> {
  const { stdout } = await runProgram('dpkg-query', ['--show', '--showformat', '${binary:Package} ${Maintainer}\n']).catch((cause) => {
    throw new CorpusAbsent('this host has no dpkg', { cause })
  })
  const names = stdout.split('\n').flatMap((line) => /^(\S+) .*debian/i.exec(line)?.[1] ?? [])
  const hashOf = (name: string): string => createHash('sha256').update(name).digest('hex')
  return names.toSorted((one, other) => hashOf(one).localeCompare(hashOf(other)))
}
