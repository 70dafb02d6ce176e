// The other systems are imitated by their names. `npm run test:windows` runs the same code with Windows' own Node.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { isAbsoluteAnywhere, isDistinctFileName } from './file-names.ts'
import { isFileBusy, linkCommand, syncDirectory } from './files.ts'
import { connectPrivately, controlPath, listenPrivately } from './private-socket.ts'
import { endProcessTree } from './process-tree.ts'
import { isMarkAlive, markProcess } from './processes.ts'
import { pipePath, shellCommands, whyNotHere } from './system.ts'

const { platform } = process
const home = process.cwd()
const imitate = (value: string): void => void Object.defineProperty(process, 'platform', { value })
/** macOS is asked about its processes by `ps`, which a small Linux may lack. */
const UNIXES = existsSync('/bin/ps') ? ['linux', 'darwin'] : ['linux']
let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'dwcp-system-'))
  // On Linux the path of a named pipe is that of a socket in the working directory.
  process.chdir(directory)
})
afterEach(() => {
  imitate(platform)
  process.chdir(home)
  rmSync(directory, { recursive: true })
})

describe('a control pipe', () => {
  async function listen(): Promise<{ readonly callers: Socket[]; readonly pipe: string; close(): Promise<unknown> }> {
    imitate('win32')
    const server = createServer()
    const callers = new Array<Socket>()
    await listenPrivately(server, directory, (socket) => callers.push(socket.pipe(socket)))
    const pipe = pipePath(readFileSync(controlPath(directory), 'utf8').slice(0, 32))
    return { callers, pipe, close: () => once(server.close(), 'close') }
  }

  test('serves a caller who can read its file', async () => {
    const { close } = await listen()
    const socket = await connectPrivately(directory)
    socket.write('hello')
    expect(String(await once(socket, 'data'))).toBe('hello')
    socket.destroy()
    await close()
  })

  test.each(['0'.repeat(32), 'short'])('hangs up on a caller who knows only its name and says %s', async (word) => {
    const { callers, pipe, close } = await listen()
    expect(await text(connect(pipe).end(word))).toBe('')
    expect(callers).toEqual([])
    await close()
  })

  test('is not taken for the node once another program has its name', async () => {
    const { pipe, close } = await listen()
    await close()
    await expect(connectPrivately(directory)).rejects.toMatchObject({ code: 'ENOENT' })
    const other = createServer((socket) => socket.pipe(socket))
    await once(other.listen(pipe), 'listening')
    await expect(connectPrivately(directory)).rejects.toThrow('belongs to another program')
    await once(other.close(), 'close')
  })

  test('is not looked for by a damaged file', async () => {
    imitate('win32')
    writeFileSync(controlPath(directory), '../'.repeat(32))
    await expect(connectPrivately(directory)).rejects.toThrow('damaged')
  })
})

test('the path of a socket has at most 103 bytes on macOS', async () => {
  imitate('darwin')
  const folderFor = (bytes: number): string => join(directory, 'x'.repeat(bytes - controlPath(directory).length - 1))
  const server = createServer()
  await expect(listenPrivately(server, folderFor(104), () => undefined)).rejects.toThrow('103 bytes')
  mkdirSync(folderFor(103))
  await listenPrivately(server, folderFor(103), (socket) => socket.end('here'))
  expect(await text(await connectPrivately(folderFor(103)))).toBe('here')
  await once(server.close(), 'close')
})

test.each([...UNIXES, 'win32'])('on %s the mark of another process with this pid is dead', async (name) => {
  imitate(name)
  using mark = await markProcess()
  expect(await isMarkAlive(mark.text)).toBe(true)
  expect(await isMarkAlive(`${process.pid} ${'0'.repeat(32)}`)).toBe(false)
  expect(await isMarkAlive('no mark')).toBe(false)
})

test.each(UNIXES)('on %s a process ends with its descendants, even if they ignore SIGTERM', async (name) => {
  const child = spawn('sh', ['-c', '(trap "" TERM; echo; exec sleep 600) & wait'])
  onTestFinished(() => void child.kill())
  await once(child.stdout, 'data')
  // The output closes only when the grandchild has ended too.
  const closed = once(child, 'close')
  imitate(name)
  await endProcessTree(Number(child.pid), 50)
  expect(await closed).toEqual([null, 'SIGTERM'])
})

test('only Windows syncs no directory, takes EPERM for a busy file, and gets a batch file as a command', async () => {
  const refusal = Object.assign(new Error('not permitted'), { code: 'EPERM' })
  await expect(syncDirectory('missing')).rejects.toMatchObject({ code: 'ENOENT' })
  expect(isFileBusy(refusal)).toBe(false)
  imitate('win32')
  await syncDirectory('missing')
  expect(isFileBusy(refusal)).toBe(true)
  await linkCommand('C:\\100%\\main.js', 'dwcp')
  expect(readFileSync('dwcp.cmd', 'utf8')).toBe('@node "C:\\100%%\\main.js" %*\r\n')
})

test.each([
  ['linux', ['lab', 'Lab', 'nul', 'lab.']],
  ['darwin', ['lab', 'nul', 'lab.']],
  ['win32', ['lab']],
])('on %s these names have files of their own: %s', (name, distinct) => {
  imitate(name)
  expect(['lab', 'Lab', 'nul', 'lab.'].filter(isDistinctFileName)).toEqual(distinct)
})

test('a path may be absolute for another system', () => {
  const paths = ['/a', 'C:\\a', 'c:/a', '\\\\host\\share']
  expect([...paths, 'a', 'C:a', '\\a'].filter(isAbsoluteAnywhere)).toEqual(paths)
})

test('messages fit the system', () => {
  expect(whyNotHere('machines')).toBeUndefined()
  expect(shellCommands([1, 2], '/a')).toEqual({ kill: 'kill 1 2', remove: 'rm -r /a' })
  imitate('win32')
  expect(whyNotHere('machines')).toMatch('machines need Linux, and this is Windows')
  expect(shellCommands([1, 2], "C:\\it's")).toEqual({ kill: 'Stop-Process 1,2', remove: "Remove-Item -Recurse 'C:\\it''s'" })
})
