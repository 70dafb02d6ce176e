// Pulls an image with skopeo, which knows the protocols, the logins, the mirrors and the signature policy of its host.
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, fstatSync, openSync, read } from 'node:fs'
import { access, mkdtemp, readdir, rename, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { checkString, codeOf, readFileLimited } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import { machineError, sizeText } from '../../errors.js'
import { badImage } from '../archive.js'
import { tarOfImage } from '../open-image.js'
import { readImage } from '../read-image.js'
import { MAX_IMAGE_BYTES } from '../receive-image.js'

/** How a pull is watched and ended. */
export interface PullOptions {
  /** Ends the pull, which then rejects with its reason. */
  readonly signal?: AbortSignal | undefined
  /** Is told a few times a second how much has arrived. */
  readonly onProgress?: ((receivedBytes: number) => void) | undefined
}

const PREFIX = 'docker://'
const POLL_MS = 250
/** skopeo itself would wait for ever for a registry that has accepted its connection. */
const SILENCE_MS = 60_000
const PIECE_BYTES = 1 << 20
const MAX_REPORT_LENGTH = 4096
/** The most that skopeo takes from a registry. */
const MAX_MANIFEST_BYTES = 4 << 20
/** What to do about the usual failures, by the words of skopeo. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /unauthorized|denied|authentication required/i,
    'If the name is right, log in first with "docker login", or with "skopeo login --authfile ~/.config/containers/auth.json"',
  ],
  [/manifest unknown|name unknown/i, 'The registry has no image with that name and tag'],
  [/HTTP response to HTTPS client/, 'A registry without TLS must be listed as insecure in registries.conf'],
  [/no space left/i, 'Name a folder with more room in TMPDIR'],
]

/**
 * Pulls the image for linux/amd64 of a name such as `docker://redis:7`, and gives it as `openImage` would. It needs the program `skopeo`.
 * The files have no names by then, so their room in the temporary folder is freed when the result is disposed, or the process ends.
 *
 * @throws `ERR_MACHINE_IMAGE`, or `ERR_MACHINE_HOST` if skopeo is missing
 */
export async function pullImage(source: string, options: PullOptions = {}): Promise<WorkloadImage & Disposable> {
  checkString('source', source)
  if (!source.startsWith(PREFIX)) throw new RangeError(`the name of an image to pull must begin with ${PREFIX}`)
  options.signal?.throwIfAborted()
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-pull-'))
  const opened = new Set<number>()
  const close = (): void => {
    for (const descriptor of opened) closeSync(descriptor)
    opened.clear()
  }
  const pull = async (): Promise<WorkloadImage> => {
    await using _removal = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) }
    await copy(source, folder, options)
    const names = await asLayout(folder)
    const files = async (name: string): Promise<WorkloadImage | undefined> =>
      names.includes(basename(name)) ? heldFile(join(folder, basename(name)), opened) : undefined
    return tarOfImage(await readImage(files))
  }
  try {
    const image = await pull()
    options.signal?.throwIfAborted()
    return { ...image, [Symbol.dispose]: close }
  } catch (error) {
    close()
    // Ctrl-C reaches skopeo too, which may end before this process hears of it.
    throw options.signal?.aborted ? options.signal.reason : error
  }
}

/** The form `dir:` keeps the bytes of the configuration, and so the ID that Docker shows. `oci:` would convert them. */
async function copy(source: string, folder: string, { onProgress, signal }: PullOptions): Promise<void> {
  // Docker ignores a tag beside a digest, and skopeo refuses it.
  const name = source.replace(/:[\w.-]+(?=@sha256:)/, '')
  const words = ['--override-os', 'linux', '--override-arch', 'amd64', 'copy', '--quiet', name, `dir:${folder}`]
  const child = spawn('skopeo', words, { stdio: ['ignore', 'ignore', 'pipe'], env: await environmentFor(folder) })
  let report = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => (report = (report + text).slice(-MAX_REPORT_LENGTH)))
  await once(child, 'spawn').catch((error: unknown) => {
    if (codeOf(error) !== 'ENOENT') throw error
    const advice = 'install it (on Debian and Ubuntu: apt install skopeo), or give the file of "docker save"'
    throw machineError('ERR_MACHINE_HOST', `${source} is pulled with skopeo, which is missing: ${advice}`, error)
  })
  const exited = once(child, 'exit')
  const closed = once(child, 'close')
  let last = { receivedBytes: 0, atMs: performance.now() }
  try {
    while ((await Promise.race([closed, sleep(POLL_MS)])) === undefined) {
      signal?.throwIfAborted()
      const receivedBytes = await bytesIn(folder)
      if (receivedBytes > MAX_IMAGE_BYTES) throw badImage(`it is larger than the limit of ${sizeText(MAX_IMAGE_BYTES)}`)
      if (receivedBytes !== last.receivedBytes) last = { receivedBytes, atMs: performance.now() }
      if (performance.now() - last.atMs > SILENCE_MS)
        throw machineError('ERR_MACHINE_IMAGE', `${source} cannot be pulled: its registry has sent nothing for ${SILENCE_MS / 1000} s`)
      onProgress?.(receivedBytes)
    }
  } finally {
    // It must have ended before its folder is removed.
    child.kill('SIGKILL')
    await exited
  }
  if (child.exitCode === 0) return
  const said =
    /level=fatal msg="(.*)"/
      .exec(report)?.[1]
      ?.replaceAll(/\\(["\\])|(?:\\[nt])+/g, (_, sign = ' ') => sign)
      .trim() ?? report.trim()
  const why = said || `skopeo has ended with ${child.signalCode ?? child.exitCode}`
  const advice = ADVICE.find(([pattern]) => pattern.test(why))?.[1]
  throw machineError('ERR_MACHINE_IMAGE', `${source} cannot be pulled: ${why}${advice === undefined ? '' : `. ${advice}`}`)
}

/**
 * Without XDG_RUNTIME_DIR, as after `su -`, skopeo looks for logins in /run/containers, and gives up if root has closed that folder. In one
 * without logins it goes on to those in the user's home.
 */
async function environmentFor(folder: string): Promise<NodeJS.ProcessEnv> {
  const isClosed = await access(`/run/containers/${process.getuid?.()}/auth.json`).then(
    () => false,
    (error: unknown) => codeOf(error) === 'EACCES',
  )
  return isClosed && !process.env['XDG_RUNTIME_DIR'] ? { ...process.env, XDG_RUNTIME_DIR: folder } : process.env
}

/** A file may get its final name while it is counted. */
async function bytesIn(folder: string): Promise<number> {
  // That one is skopeo's own.
  const names = (await readdir(folder)).filter((name) => name !== 'version')
  const all = await Promise.all(names.map((name) => stat(join(folder, name)).catch(() => undefined)))
  return all.reduce((sum, status) => sum + (status?.size ?? 0), 0)
}

/** Names the manifest by its digest, as the other files are, and adds the index of an OCI layout. @returns the names of all files */
async function asLayout(folder: string): Promise<readonly string[]> {
  const manifest = join(folder, 'manifest.json')
  const digest = createHash('sha256')
    .update(await readFileLimited(manifest, { maxBytes: MAX_MANIFEST_BYTES }))
    .digest('hex')
  await rename(manifest, join(folder, digest))
  await writeFile(join(folder, 'index.json'), JSON.stringify({ manifests: [{ digest: `sha256:${digest}` }] }))
  return readdir(folder)
}

/** A file that can be read for as long as its descriptor is among the `opened`, also when it has lost its name. */
function heldFile(path: string, opened: Set<number>): WorkloadImage {
  const descriptor = openSync(path, 'r')
  opened.add(descriptor)
  const { size } = fstatSync(descriptor)
  return {
    lengthBytes: size,
    async *stream() {
      for (let at = 0; at < size; at += PIECE_BYTES) {
        if (!opened.has(descriptor)) throw new TypeError('the image that was pulled has been disposed')
        const piece = Buffer.alloc(Math.min(PIECE_BYTES, size - at))
        const { bytesRead } = await promisify(read)(descriptor, piece, 0, piece.length, at)
        yield piece.subarray(0, bytesRead)
      }
    },
  }
}
