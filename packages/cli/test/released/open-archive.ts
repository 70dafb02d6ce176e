import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { beforeEach, expect, onTestFinished } from 'vitest'
import { openHome, startIn } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'

type StoredNode = Awaited<ReturnType<typeof startIn>> & {
  /** Returns the output of a command that must succeed. */
  readonly output: (...words: readonly string[]) => Promise<string>
}

interface Archive {
  readonly pathOf: (name: string) => string
  /** Starts a node of today on the directory of its name. */
  readonly start: (id: string, ...more: readonly string[]) => Promise<StoredNode>
}

/** Gives each test of a file its own copy of what a release has stored. */
export function openArchive(commit: string): Archive {
  const archive = brotliDecompressSync(readFileSync(join(import.meta.dirname, `data-${commit}.tar.br`)))
  let stored: string
  beforeEach(async () => {
    const home = await openHome()
    stored = home
    execFileSync('tar', ['-x', '-C', home], { input: archive })
    // A node deletes the logs that nobody has written to for a week.
    execFileSync('find', [home, '-path', '*/logs/*', '-exec', 'touch', '{}', '+'])
    onTestFinished(() => {
      for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
    })
  })
  return {
    pathOf: (name) => join(stored, name),
    async start(id, ...more) {
      const node = await startIn(stored, 'node', '--node-id', id, '--dir', join(stored, id), '--listen', '127.0.0.1:0', ...more)
      const output = async (...words: readonly string[]): Promise<string> => {
        const { status, stderr, stdout } = await node.dwcp(...words)
        expect(status, stderr).toBe(0)
        return stdout
      }
      return { ...node, output }
    },
  }
}
