// A socket in a directory that only its owner can call: a Unix socket with mode 0600, or on Windows a named pipe with a secret.
import { randomBytes, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import { chmod, mkdtemp, rename, rm } from 'node:fs/promises'
import { connect, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { replaceFile } from '../durable-file.js'
import { readFileLimited } from '../read-limited.js'
import { pipePath, system } from './system.js'

/** The file of a pipe has three random words of this length: its name, what a caller must say first, and what the listener answers. */
const WORD_BYTES = 32
/** How long a caller may take to say its word. */
const CALLER_WAIT_MS = 10_000

/** The socket, or on Windows the file that leads to the pipe. */
export function controlPath(directory: string): string {
  return join(directory, system().socketPathBytesMax === undefined ? 'control.pipe' : 'control.sock')
}

/**
 * Lets `server` listen at {@link controlPath}, and replaces what is there. Only callers that are admitted reach `onCaller`.
 *
 * @throws RangeError if the directory's path is too long for a socket.
 */
export async function listenPrivately(server: Server, directory: string, onCaller: (socket: Socket) => void): Promise<void> {
  const path = controlPath(directory)
  const bytesMax = system().socketPathBytesMax
  if (bytesMax !== undefined && Buffer.byteLength(path) > bytesMax)
    throw new RangeError(`${path} is longer than the ${bytesMax} bytes of a socket's path: choose a shorter directory`)
  try {
    await (bytesMax === undefined ? listenOnPipe(server, path, onCaller) : listenOnSocket(server.on('connection', onCaller), directory))
  } catch (error) {
    server.close()
    throw error
  }
}

/** Connects to whoever listens in `directory`. @throws the errors of the system, such as `ENOENT` if nobody does. */
export async function connectPrivately(directory: string): Promise<Socket> {
  const path = controlPath(directory)
  if (system().socketPathBytesMax !== undefined) return connected(path)
  const { name, ofCaller, ofListener } = wordsIn(String(await readFileLimited(path, { maxBytes: 3 * WORD_BYTES })))
  const socket = await connected(pipePath(name))
  socket.write(ofCaller)
  // The name of a listener that has died is free for any user, who must not get the calls.
  if (await hears(socket, ofListener)) return socket
  socket.destroy()
  throw new Error(`the pipe that ${path} names has hung up, or belongs to another program`)
}

/**
 * The socket is made in a private folder and then moved, so nobody can connect before it has its mode. Changing the umask would affect the
 * files of an application, and is not possible in a worker.
 */
async function listenOnSocket(server: Server, directory: string): Promise<void> {
  const folder = await mkdtemp(join(directory, '.c'))
  try {
    const draft = join(folder, 's')
    await once(server.listen(draft), 'listening')
    await chmod(draft, 0o600)
    await rename(draft, controlPath(directory))
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Any user can see a pipe and open it. So it serves only those who can read the file at `path`. */
async function listenOnPipe(server: Server, path: string, onCaller: (socket: Socket) => void): Promise<void> {
  const text = randomBytes((3 * WORD_BYTES) / 2).toString('hex')
  const { name, ofCaller, ofListener } = wordsIn(text)
  const admit = async (socket: Socket): Promise<void> => {
    const late = setTimeout(() => socket.destroy(), CALLER_WAIT_MS)
    const isAdmitted = await hears(socket, ofCaller)
    clearTimeout(late)
    if (!isAdmitted) return void socket.destroy()
    socket.write(ofListener)
    onCaller(socket)
  }
  server.on('connection', (socket) => void admit(socket))
  await once(server.listen({ path: pipePath(name), exclusive: true }), 'listening')
  await replaceFile(path, (file) => file.writeFile(text), { mode: 0o600 })
}

function wordsIn(text: string): Readonly<Record<'name' | 'ofCaller' | 'ofListener', string>> {
  const word = (at: number): string => text.slice(at * WORD_BYTES, (at + 1) * WORD_BYTES)
  if (text.length !== 3 * WORD_BYTES || !/^[\da-f]+$/.test(text)) throw new Error('the file of the control pipe is damaged')
  return { name: word(0), ofCaller: word(1), ofListener: word(2) }
}

async function connected(path: string): Promise<Socket> {
  const socket = connect(path)
  await once(socket, 'connect')
  return socket
}

/** Whether the other side begins with `word`. What follows stays unread. */
function hears(socket: Socket, word: string): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (isRight: boolean): void => {
      socket.off('readable', read).off('end', fail).off('close', fail)
      resolve(isRight)
    }
    const fail = (): void => settle(false)
    const read = (): void => {
      const said: Buffer | null = socket.read(WORD_BYTES)
      if (said !== null) settle(said.length === WORD_BYTES && timingSafeEqual(said, Buffer.from(word)))
    }
    // After an error the socket closes.
    socket
      .on('readable', read)
      .on('end', fail)
      .on('close', fail)
      .on('error', () => undefined)
  })
}
