import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test } from 'vitest'
import { holdThreads } from './hold-threads.js'
import { pipeBackend } from './pipe.js'

const HOLD = `const { holdThreads } = await import('${new URL('../../dist/pipe.js', import.meta.url).href}')`
/** Runs a command under a filter that kills it for the system call 101 of x64, which is ptrace. */
const FILTERED = `import ctypes, os, struct, sys
rules = ctypes.create_string_buffer(struct.pack('HBBI' * 4, 0x20, 0, 0, 0, 0x15, 0, 1, 101, 6, 0, 0, 1 << 31, 6, 0, 0, 0x7fff0000))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == 0 and prctl(22, 2, struct.pack('HP', 4, ctypes.addressof(rules)), 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])`

async function startProcess() {
  const child = spawn(process.execPath, ['-e', 'console.log(); process.stdin.resume()'])
  onTestFinished(() => void child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  const pid = child.pid ?? 0
  const [thread = 0] = readdirSync(`/proc/${pid}/task`).flatMap((name) => (Number(name) === pid ? [] : Number(name)))
  const isHeld = (): boolean => readFileSync(`/proc/${thread}/status`, 'utf8').includes('(tracing stop)')
  return { child, pid, thread, isHeld }
}

describe.runIf(process.platform === 'linux' && pipeBackend().kind === 'native')('a thread of another process', () => {
  test('stands still until it is let go, also if that comes at once', async () => {
    const { pid, thread, isHeld } = await startProcess()
    await (await holdThreads(pid, [thread]))?.[Symbol.asyncDispose]()
    const held = await holdThreads(pid, [thread, thread])
    await expect.poll(isHeld).toBe(true)
    await held?.[Symbol.asyncDispose]()
    expect(isHeld()).toBe(false)
  })

  test('is not held if one of those that are named is the first one, or not of that process', async () => {
    const [{ pid, thread, isHeld }, other] = await Promise.all([startProcess(), startProcess()])
    for (const wrong of [pid, other.thread]) expect(await holdThreads(pid, [thread, wrong])).toBeUndefined()
    expect([isHeld(), other.isHeld()]).toEqual([false, false])
  })

  test('does not keep its process from being killed', async () => {
    const { child, pid, thread, isHeld } = await startProcess()
    const held = await holdThreads(pid, [thread])
    await expect.poll(isHeld).toBe(true)
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await held?.[Symbol.asyncDispose]()
    expect(await ended).toEqual([null, 'SIGKILL'])
  })

  test.runIf(process.getuid?.() === 0)('goes on when its holder is killed', async () => {
    const { pid, thread, isHeld } = await startProcess()
    const holder = spawn(process.execPath, [
      '--input-type=module',
      '-e',
      `${HOLD}; await holdThreads(${pid}, [${thread}]); process.stdin.resume()`,
    ])
    onTestFinished(() => void holder.kill())
    await expect.poll(isHeld, { timeout: 30_000 }).toBe(true)
    holder.kill('SIGKILL')
    await expect.poll(isHeld, { timeout: 30_000 }).toBe(false)
  })

  test.runIf(process.arch === 'x64')('is not held by a process that would be killed for trying', async () => {
    const { pid, thread } = await startProcess()
    const command = [process.execPath, '--input-type=module', '-e', `${HOLD}; console.log(await holdThreads(${pid}, [${thread}]))`]
    expect((await promisify(execFile)('python3', ['-c', FILTERED, ...command])).stdout).toBe('undefined\n')
  })
})
