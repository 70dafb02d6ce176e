import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

const native = join(import.meta.dirname, '../native')
const SANITIZERS = '-fsanitize=address,undefined'
const FLAGS = ['-std=c++20', '-g1', '-O1', '-Wall', '-Wextra', '-Werror', '-fno-sanitize-recover=all', SANITIZERS]

/** The headers that most files of the core include. Precompiling them halves the build time. */
const COMMON_HEADERS = [
  'algorithm',
  'array',
  'atomic',
  'bit',
  'cstring',
  'deque',
  'functional',
  'map',
  'memory',
  'mutex',
  'string',
  'thread',
  'unordered_map',
  'vector',
]

/** Builds programs of native/test with the native core, or says why it cannot. */
export type SanitizedCore = { readonly link: (name: string) => string } | { readonly problem: string }

/** The core compiled once under AddressSanitizer and UndefinedBehaviorSanitizer; everything goes into `folder`. */
export function sanitizedCore(folder: string): SanitizedCore {
  const compiler = process.env['CXX'] ?? 'g++'
  const probe = ['-x', 'c++', '-std=c++20', SANITIZERS, '-', '-o', join(folder, 'probe')]
  const { error, status, stderr } = spawnSync(compiler, probe, { input: 'int main() {}', encoding: 'utf8' })
  if (status !== 0)
    return { problem: error ? `${compiler} cannot be run` : `${compiler} cannot link the sanitizers: ${stderr.slice(0, 300)}` }
  // Files that use the JavaScript API would need its headers, so they are left out. GCC brings its own model of the processor.
  const sources = readdirSync(native, { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.cc') && !/^(binding|test|units)\/|cpu_model/.test(file),
  )
  const compile = (args: readonly string[], cwd: string): Buffer => execFileSync(compiler, [...FLAGS, ...args], { cwd, stdio: 'inherit' })
  const common = join(folder, 'common.h')
  writeFileSync(common, COMMON_HEADERS.map((name) => `#include <${name}>\n`).join(''))
  compile(['-x', 'c++-header', common, '-o', `${common}.gch`], folder)
  compile(['-include', common, '-c', ...sources.map((source) => join(native, source))], folder)
  const objects = sources.map((source) => join(folder, basename(source).replace('.cc', '.o')))
  return {
    link(name) {
      const program = join(folder, name)
      compile([`test/${name}.cc`, ...objects, '-ldl', '-o', program], native)
      return program
    },
  }
}
