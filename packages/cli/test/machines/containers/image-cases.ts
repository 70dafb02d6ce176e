// The images that run under both. A boot takes long, so each has several settings that do not depend on each other.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { CAPABILITY, LAYER_CASES } from './layer-cases.ts'
import { file, folder, GNU_MAGIC, hardLink, type Layer, octal, symlink, tarOf } from './layer-tar.ts'

export interface ImageCase {
  /** Without `Cmd` and `Entrypoint`, the command is the probe. */
  readonly config?: object
  /** They lie above a layer with busybox and the probe. */
  readonly layers?: readonly Layer[]
  /** Takes the place of `Cmd`. */
  readonly command?: readonly string[]
  /** Podman's storage driver, where overlay cannot unpack the image. */
  readonly driver?: 'vfs'
  /** The last line, which shows that the case has come as far as it should. The default is `signal 15`. */
  readonly end?: string
  /** What the output must have, so that the two do not agree on nothing. */
  readonly shows?: readonly string[]
  /** The lines that only one of the two prints. docs/machines/options.md has each of these differences, or Docker does as DWCP. */
  readonly only?: { readonly podman: readonly string[]; readonly dwcp: readonly string[] }
}

const PASSWD = `root:x:0:0::/root:/bin/sh
# A comment.

app:x:1000:2000:An app:/home/app:/bin/sh
twin:x:1000:3000::/home/twin:/bin/sh
last:x:1001:1001::/home/last:/bin/sh`
const GROUP = 'root:x:0:\nwheel:x:10:root\napp:x:2000:app\nstaff:x:50:other,app,last\napps:x:60:application\nlast:x:70:last'
const ACCOUNTS = [folder('etc'), file('etc/passwd', PASSWD), file('etc/group', GROUP)]
const PROBE = readFileSync(join(import.meta.dirname, 'probe.sh'))
const EXECUTABLE = { mode: 0o755 }
/** The probe runs these commands too. */
const check = (commands: string) => file('check', commands)
const cases = (...names: readonly string[]) => names.map((name) => file(`cases/${name}`))
const NO_ACCOUNT = { end: 'refused', only: { podman: ['status 126'], dwcp: ['refused'] } }
/** A shell changes how signals are handled, so this command is none. */
const STATUS = { Cmd: ['grep', '-E', '^(SigIgn|SigBlk|CapEff)', '/proc/self/status'] }

/** The lowest layer, and the images. `kernel` is the folder of the kernel, whose initrd has a static busybox. */
export function imageCases(kernel: string): { readonly base: Layer; readonly images: Readonly<Record<string, ImageCase>> } {
  // In an archive of cpio, the length of a file is 56 bytes before its name.
  const initrd = readFileSync(join(kernel, 'initrd'))
  const at = initrd.indexOf('bin/busybox\0')
  const start = initrd.indexOf('\x7fELF', at)
  const busybox = initrd.subarray(start, start + Number.parseInt(initrd.toString('latin1', at - 56, at - 48), 16))
  const links = ['sh', 'grep', 'ls'].map((name) => symlink(`bin/${name}`, 'busybox'))
  const base = [folder('bin'), file('bin/busybox', busybox, EXECUTABLE), ...links, file('bin/probe', PROBE, EXECUTABLE)]
  const gnuTar = '/tools/ld-linux-x86-64.so.2 --library-path /tools /tools/tar'
  const all = Object.entries(LAYER_CASES).map(([name, make]) => make(`cases/${name}`))
  const images: Record<string, ImageCase> = {
    'all layers that can share an image': {
      shows: [...Object.keys(LAYER_CASES).map((name) => `/cases/${name} d`), 'xattr.user.note=a.b', 'security.capability', 'posix_acl'],
      layers: [
        readFileSync(join(kernel, 'tools.tar')),
        ...[0, 1, 2].map((level) => all.flatMap((layers) => layers[level] ?? [])),
        [
          check(`for name in /cases/attributes*/*; do
              ${gnuTar} -cP --xattrs --xattrs-include='*' $name | tr '\\0' . | grep -ao 'SCHILY.xattr.*' | show "attribute $name"; done
            cd /cases; mv whiteout-and-back/a whiteout-and-back/moved; echo more >>hard-link-hidden/b; touch -d @5 hard-link-hidden/b`),
        ],
      ],
    },
    'empty layers, one twice, and some without their end': {
      config: { User: 'root', StopSignal: 'SIGRTMIN+3', Env: null, Entrypoint: null, Cmd: ['/bin/probe'] },
      layers: [
        ACCOUNTS,
        [],
        cases('twice'),
        cases('.wh.twice'),
        Buffer.alloc(0),
        cases('twice'),
        tarOf([file('cases/unended', 'x')]).subarray(0, 1024),
        tarOf([file('cases/unfilled', 'x')]).subarray(0, 513),
      ],
      end: 'signal 37',
    },
    '120 layers': {
      config: { User: 'last', StopSignal: '10' },
      layers: [
        ACCOUNTS,
        ...Array.from({ length: 118 }, (_, index) => [file('cases/top', `${index}`), ...cases(`${index}`, `.wh.${index - 2}`)]),
      ],
      end: 'signal 10',
    },
    'a hard link to a lower layer': {
      config: { User: '1000', StopSignal: 'quit' },
      layers: [
        [...ACCOUNTS, file('cases/a', 'same'), ...cases('gone', 'kept')],
        [hardLink('cases/b', 'cases/a'), ...cases('.wh.gone')],
        cases('top'),
      ],
      driver: 'vfs',
      end: 'signal 3',
    },
    'a root that is closed, and /etc and /tmp as absolute links': {
      config: { User: 'app', WorkingDir: '/tmp', StopSignal: 'SIGWINCH' },
      layers: [
        [
          folder('.', { mode: 0o700, uid: 5 }),
          file('store/etc/passwd', PASSWD),
          file('store/etc/group', GROUP),
          folder('store/tmp', { mode: 0o1777 }),
          ...['etc', 'tmp'].map((name) => symlink(name, `/store/${name}`)),
          check('stat -c "%N %a %u" / /etc /tmp; touch /tmp/new; stat -c "%a %u:%g" /store/tmp/new'),
        ],
      ],
      end: 'signal 28',
      only: { podman: ['/ 555 0'], dwcp: ['/ 755 0'] },
    },
    'accounts as absolute links, and a directory that only root may enter': {
      config: { User: 'app:staff', WorkingDir: '/private/inner', Entrypoint: [''], Cmd: ['probe', 'a'] },
      layers: [
        [
          file('store/passwd', PASSWD),
          file('store/group', GROUP),
          ...['passwd', 'group', 'hosts', 'hostname'].map((name) => symlink(`etc/${name}`, `/store/${name}`)),
          ...['private', 'private/inner'].map((name) => folder(name, { mode: 0o700 })),
        ],
      ],
    },
    'numbers without accounts, a missing directory, and odd words and variables': {
      config: {
        User: '2147483647:4321',
        WorkingDir: "/new/it's $a dir/",
        Entrypoint: ['probe', '', '-x'],
        Cmd: ['a b', `'"$(x)\\`, 'two\nlines', '*', 'ü', '--'],
        Env: [
          'A=1',
          'A=2',
          'EMPTY=',
          'EQUALS=a=b',
          'a.b-c=1',
          'LINES=a\nb',
          `QUOTES='"$A\\`,
          'IFS=x',
          'LD_PRELOAD=/none.so',
          'HOSTNAME=own',
        ],
        StopSignal: 'RTMAX-1',
      },
      end: 'signal 63',
      only: { podman: ['directory 755 2147483647:4321'], dwcp: ['directory 755 0:0'] },
    },
    'a name with a number, its own PATH and HOME, and another command': {
      config: {
        User: 'twin:77',
        Entrypoint: ['cat'],
        Cmd: ['replaced'],
        Env: ['PATH=/none:/closed:/a=b:/bin', 'HOME=/own'],
        StopSignal: 'SIGINT',
      },
      layers: [[...ACCOUNTS, file('closed/cat'), file('a=b/cat', PROBE, EXECUTABLE)]],
      command: ['given'],
      end: 'signal 2',
    },
    'a number with a name, a directory that is a link, and a program in it': {
      config: { User: '4000:wheel', WorkingDir: '/link', Entrypoint: ['./run'], Cmd: [], StopSignal: 'SIGPWR' },
      layers: [[...ACCOUNTS, file('real/run', PROBE, EXECUTABLE), symlink('link', '/real')]],
      end: 'signal 30',
    },
    'a number without an account, and a program with a capability': {
      shows: ['CapEff:\t0000000000000400'],
      config: { User: '4000', Entrypoint: [], Cmd: ['sh', '-c', 'exec probe "$0"'], Env: ['HOME='] },
      layers: [
        [
          ...ACCOUNTS,
          file('capable/grep', busybox, { ...EXECUTABLE, uid: 7, pax: CAPABILITY }),
          check('/capable/grep Cap[PE] /proc/self/status; grep Cap[PE] /proc/self/status; echo reopened >/dev/stdout'),
        ],
      ],
    },
    'signals and capabilities of a user': { config: { ...STATUS, User: '1:1' }, end: 'status 0' },
    'open files, and the name of the program': {
      config: { Cmd: ['sh', '-c', 'echo $0; ls /proc/$$/fd; trap "" TERM; kill 0; echo alive; printf unfinished; exit 42'] },
      end: 'status 42',
    },
    'an opaque root': { layers: [cases('old'), [file('.wh..wh..opq'), ...base, ...cases('new')]] },
    'what Podman refuses: a sparse file of GNU tar, and names that occur twice': {
      config: { Cmd: ['sh', '-c', 'cd /cases; echo $(wc -c <a) $(cat b) $(stat -c %F c d e) $(stat -c %a f)'] },
      end: 'status 0',
      only: { podman: ['refused'], dwcp: ['66048 second directory regular empty file symbolic link 750', 'status 0'] },
      layers: [
        [
          file('cases/b', 'first'),
          file('cases/b', 'second'),
          file('cases/c'),
          folder('cases/c'),
          symlink('cases/d', '/bin'),
          file('cases/d'),
          folder('cases/e'),
          symlink('cases/e', 'c'),
          folder('cases/f'),
          folder('cases/f', { mode: 0o750 }),
        ],
        [
          file('cases/a', 'data'.repeat(128), {
            type: 'S',
            fields: { ...GNU_MAGIC, 386: octal(65_536, 12) + octal(512, 12), 483: octal(66_048, 12) },
          }),
        ],
      ],
    },
    'a layer that is no tar file': { layers: [Buffer.alloc(2048, 'x')], end: 'refused' },
    'a user with an empty group, a directory with dots, and no /tmp': {
      config: { User: 'app:', WorkingDir: '/etc/../bin/.' },
      layers: [[...ACCOUNTS, check('stat -c "%n %a" /tmp')]],
      only: { podman: ['groups 2000'], dwcp: ['/tmp 1777', 'groups 50 2000'] },
    },
    'a group without a user, and a relative directory': {
      config: { User: ':staff', WorkingDir: 'bin', Cmd: ['sh', '-c', 'echo $(id -u) $(id -G) $PWD'] },
      layers: [ACCOUNTS],
      end: 'status 0',
      only: { podman: ['status 126'], dwcp: ['0 50 /bin', 'status 0'] },
    },
    'a script without its first line': {
      config: { Cmd: ['/script'] },
      layers: [[file('script', 'echo ran', EXECUTABLE)]],
      end: 'status 0',
      only: { podman: ['status 1'], dwcp: ['ran', 'status 0'] },
    },
    'a directory that is a file': { config: { WorkingDir: '/bin/probe' }, end: 'status 126' },
    'a missing user': { config: { User: 'nobody' }, layers: [ACCOUNTS], ...NO_ACCOUNT },
    'a missing group': { config: { User: 'app:none' }, layers: [ACCOUNTS], ...NO_ACCOUNT },
    'a missing program': { config: { Cmd: ['cat'] }, end: 'status 127' },
    'a program that is not executable': { config: { Cmd: ['/etc/passwd'] }, layers: [ACCOUNTS], end: 'status 126' },
  }
  return { base, images }
}
