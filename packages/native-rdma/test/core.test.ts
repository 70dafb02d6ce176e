import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { IS_WHOLE } from '@dwcp/sim'
import { afterAll, expect, type TestContext, test } from 'vitest'
import { loadAddon } from '../src/addon/addon.ts'
import { say } from './implementations.ts'
import { providers } from './rdma-remote.ts'
import { sanitizedCore } from './sanitized.ts'

const folder = mkdtempSync(join(tmpdir(), 'dwcp-core-'))
const isCi = process.env['CI'] === 'true'

const core = IS_WHOLE ? sanitizedCore(folder) : { problem: 'only the long tests build it' }

afterAll(() => rmSync(folder, { recursive: true }))

/** Returns the program's output. Where it cannot be built the test is skipped, or fails in CI. */
function run(skip: TestContext['skip'], name: string, args: readonly string[] = []): string {
  if ('link' in core) return execFileSync(core.link(name), args, { encoding: 'utf8' })
  expect(isCi ? core.problem : '').toBe('')
  return skip(core.problem)
}

test.runIf(IS_WHOLE)('the native core holds under AddressSanitizer and UndefinedBehaviorSanitizer', { timeout: 120_000 }, ({ skip }) => {
  const output = run(skip, 'core_test')
  for (const part of [
    'library',
    'zstd',
    'lz4',
    'delta',
    'pages',
    'images',
    'hash',
    'blake3',
    'chunk',
    'socket',
    'cipher',
    'stream',
    'seal',
    'memory',
    'lent',
  ])
    expect(output).toContain(`${part}: `)
  skip(output.includes('NOT TESTED'), output)
})

test.runIf(IS_WHOLE)('the core of RDMA holds under the sanitizers, between two processes', { timeout: 120_000 }, ({ skip }) => {
  const output = run(skip, 'fabric_test')
  skip(output.includes('NOT TESTED') && !isCi, output)
  expect(output).toBe(providers.map((name) => `fabric: ${name}\n`).join(''))
})

/** The number of mutations for all native decoders together. */
const mutations = Number(process.env['DWCP_MUTATIONS'] ?? 10_000)
const seed = process.env['DWCP_SEED'] ?? String(Date.now())

test.runIf(IS_WHOLE)(
  'mutated input makes no native decoder crash, hang, or allocate past its limit',
  { timeout: 120_000 + mutations },
  ({ skip }) => {
    const output = run(skip, 'mutations_test', [String(mutations), seed])
    if (mutations > 1_000_000) say(output)
    const seen = [...output.matchAll(/^(.+): (\d+) mutants, (\d+) decoded, (\d+) refused/gm)]
    expect(seen.map(([, name]) => name)).toContain('apply')
    // A mutation proves little if a decoder refuses it early, so some of each decoder's must be read to their end.
    for (const [line, , , decoded, refused] of seen) expect(Math.min(Number(decoded), Number(refused)), line).toBeGreaterThan(0)
  },
)

test.runIf(IS_WHOLE)(
  'mutated input makes no reader of a pipe crash, hang, or pass on a wrong page',
  { timeout: 120_000 + mutations * 2 },
  ({ skip }) => {
    // Each mutant takes a socket and threads, so the six readers get fewer than the decoders.
    const output = run(skip, 'pipe_test', [String(Math.ceil(mutations / 50)), seed])
    skip(output.includes('NOT TESTED') && !isCi, output)
    const seen = [...output.matchAll(/^(.+): \d+ mutants, [1-9]\d* decoded, [1-9]\d* refused/gm)].map(([, name]) => name)
    expect(seen, output).toEqual(['plain frames', 'sealed frames', 'plain offers', 'sealed offers', 'qemu', 'nbd'])
  },
)

test('in CI the addon is there', () => {
  expect(isCi && 'problem' in loadAddon()).toBe(false)
})
