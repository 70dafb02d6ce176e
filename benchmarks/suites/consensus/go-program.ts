import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { access, mkdir, readdir, readFile, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { isInstalled } from '../../harness/machine.js'
import { BENCHMARKS } from '../../harness/results.js'

/** The folder in which Debian's packages install Go sources. */
const GO_PATH = '/usr/share/gocode'
const BUILD = join(BENCHMARKS, 'build')

/** Builds our Go program in `folder` on first use, and again when its source has changed. Returns undefined without Go or `library`. */
export async function goProgram(folder: string, library: string, suite = 'consensus'): Promise<string | undefined> {
  if (!(await isInstalled('go')) || !(await isThere(join(GO_PATH, 'src', library)))) return undefined
  const from = join(BENCHMARKS, 'suites', suite, folder)
  const sources = (await readdir(from)).sort()
  const texts = await Promise.all(sources.map((name) => readFile(join(from, name))))
  const digest = createHash('sha256').update(Buffer.concat(texts)).digest('hex').slice(0, 12)
  const program = join(BUILD, `${folder}-${digest}`)
  if (await isThere(program)) return program
  await mkdir(BUILD, { recursive: true })
  const mine = `${program}.${process.pid}`
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: GO_PATH }
  await promisify(execFile)('go', ['build', '-o', mine, ...sources], { cwd: from, env })
  await rename(mine, program)
  return program
}

const isThere = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  )
