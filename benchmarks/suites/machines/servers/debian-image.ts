import { createHash } from 'node:crypto'
import { copyFile, mkdir, rm, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { corpusFile } from '../../../corpora/corpora-folder.js'
import { runProgram } from '../../../harness/program.js'

/** The files from which a guest boots. */
export interface GuestImage {
  readonly kernel: string
  readonly initrd: string
  /** A raw file system, as which the guest's disk begins. */
  readonly disk: string
  readonly diskBytes: number
}

export const DEBOOTSTRAP = '/usr/sbin/debootstrap'
const PACKAGES = 'linux-image-cloud-amd64,dbus,git,nodejs,postgresql,ca-certificates,busybox'
const FILE_SYSTEM_BYTES = 4 * 2 ** 30
/** The address that nodes give a guest, and a web server that runs scripts, as the test guest has. */
const FILES: Readonly<Record<string, string>> = {
  'etc/hostname': 'guest\n',
  'etc/resolv.conf': 'nameserver 10.0.2.3\n',
  'etc/fstab': '/dev/vda / ext4 defaults 0 1\n',
  'etc/network/interfaces.d/eth0': 'auto eth0\niface eth0 inet static\naddress 10.0.2.15/24\ngateway 10.0.2.2\n',
  'etc/rc.local': '#!/bin/sh\nbusybox httpd -h /srv/www\n',
  'srv/www/cgi-bin/run': `#!/bin/sh\nprintf '\\r\\n'\nsh -ec "$(busybox httpd -d "$QUERY_STRING")" 2>&1\nprintf '\\nexit %s' $?\n`,
}

/** Returns a folder of `~/.cache/dwcp` that `build` fills once for each recipe. All checkouts share it, since it takes minutes to make. */
export function cachedFolder(name: string, recipe: unknown, build: (folder: string) => Promise<void>): Promise<string> {
  const key = createHash('sha256').update(JSON.stringify(recipe)).digest('hex').slice(0, 12)
  return corpusFile(join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'dwcp', `${name}-${key}`), async (folder) => {
    console.error(`preparing ${name}, which is done once`)
    await mkdir(folder)
    await build(folder)
  })
}

/** Returns Debian 12 with systemd, git, Node and PostgreSQL, as debootstrap leaves it. The first call needs root and Debian's mirror. */
export async function debianImage(): Promise<GuestImage> {
  const filesIn = (folder: string): GuestImage => ({
    kernel: join(folder, 'vmlinuz'),
    initrd: join(folder, 'initrd'),
    disk: join(folder, 'image.raw'),
    diskBytes: FILE_SYSTEM_BYTES,
  })
  const build = async (folder: string): Promise<void> => {
    const root = join(folder, 'root')
    const { kernel, initrd, disk } = filesIn(folder)
    // What debootstrap mounts must not outlive it, or deleting the folder would reach into /proc and /sys.
    await runProgram('unshare', ['--mount', DEBOOTSTRAP, `--include=${PACKAGES}`, 'bookworm', root])
    for (const [path, text] of Object.entries(FILES)) {
      await mkdir(dirname(join(root, path)), { recursive: true })
      await writeFile(join(root, path), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 })
    }
    await copyFile(join(root, 'vmlinuz'), kernel)
    await copyFile(join(root, 'initrd.img'), initrd)
    await runProgram('/sbin/mkfs.ext4', ['-q', '-b', '4096', '-d', root, disk, `${FILE_SYSTEM_BYTES / 1024}k`])
    await rm(root, { recursive: true })
  }
  return filesIn(await cachedFolder('debian-image', [PACKAGES, FILE_SYSTEM_BYTES, FILES], build))
}
