import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'

const core = fileURLToPath(new URL('..', import.meta.url))

/** Runs `program` as a module of this package, so that it finds what it imports. */
async function runs(program: string): Promise<{ readonly ended: unknown; readonly said: string }> {
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { cwd: core })
  let said = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (said += text))
  const [code, signal] = await once(child, 'close')
  return { ended: signal ?? code, said }
}

test('the program of the README runs again in the same directories, also after it was killed', { timeout: 240_000 }, async () => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-again-'))
  try {
    const readme = await readFile(join(core, '../../README.md'), 'utf8')
    await writeFile(join(root, 'counter.ts'), /```ts[^\n]*\n(.*?)```/s.exec(readme)?.[1] ?? '')
    const program = (/```js[^\n]*\n(.*?)```/s.exec(readme)?.[1] ?? '').replace(/'(?=data\/|counter\.ts)/g, `'${root}/`)
    expect(program).toContain(`${root}/data/a`)
    const die = 'process.kill(process.pid, "SIGKILL")\n'
    const killed = program.replace(/^for .*$/m, die)
    expect(killed).toContain(die)
    const good = { ended: 0, said: expect.stringMatching(/^2 on b, /) }
    if (IS_WHOLE) expect(await runs(program)).toEqual(good)
    expect((await runs(killed)).ended).toBe('SIGKILL')
    expect(await runs(program)).toEqual(good)
    expect(await runs(program)).toEqual(good)
  } finally {
    await rm(root, { recursive: true })
  }
})
