// Layers that do not disturb each other, so that one image carries them all. Each case has a folder of its own below /cases.
import { type Entry, file, folder, GNU_MAGIC, hardLink, octal, paxRecords, symlink } from './layer-tar.ts'

/** Gives the entries of each layer, from the lowest on. `at` is the case's folder, which exists. */
export type LayerCase = (at: string) => readonly (readonly Entry[])[]

const LONG = 'n'.repeat(200)
const OWNED = { uid: 1000, gid: 2000 }
const gnuName = (type: 'L' | 'K', text: string): Entry => ({ name: '././@LongLink', type, content: `${text}\0`, fields: GNU_MAGIC })
const device = (name: string, type: string, major: number, minor: number): Entry => ({
  name,
  type,
  fields: { 329: octal(major, 8), 337: octal(minor, 8) },
})
const bytes = (hex: string): string => Buffer.from(hex.replaceAll(' ', ''), 'hex').toString('latin1')
/** cap_net_bind_service, permitted and effective. */
export const CAPABILITY: Readonly<Record<string, string>> = {
  'SCHILY.xattr.security.capability': bytes('01000002 00040000 00000000 00000000 00000000'),
}
/** The user 1000 may read. */
const ACL = bytes('02000000 01000600ffffffff 02000400e8030000 04000400ffffffff 10000400ffffffff 20000000ffffffff')
const BLOCK = 'data'.repeat(128)

export const LAYER_CASES: Readonly<Record<string, LayerCase>> = {
  'whiteout-of-a-file': (at) => [[file(`${at}/gone`), file(`${at}/kept`)], [file(`${at}/.wh.gone`)]],
  'whiteout-of-a-tree': (at) => [[folder(`${at}/a`), file(`${at}/a/b/c`)], [file(`${at}/.wh.a`)]],
  'whiteout-of-a-link': (at) => [[file(`${at}/a/kept`), symlink(`${at}/link`, 'a')], [file(`${at}/.wh.link`)]],
  'whiteout-of-nothing': (at) => [[file(`${at}/kept`)], [file(`${at}/.wh.never`)]],
  'whiteout-of-odd-names': (at) => [
    ['.hidden', 'a b', '-rf', 'x\ny', '*', 'kept', '\xff'].map((name) => file(`${at}/${name}`)),
    ['.hidden', 'a b', '-rf', 'x\ny', '*', '\xff'].map((name) => file(`${at}/.wh.${name}`)),
  ],
  'whiteout-as-a-hard-link': (at) => [
    [file(`${at}/a`), file(`${at}/b`)],
    [file(`${at}/empty`), hardLink(`${at}/.wh.a`, `${at}/empty`)],
  ],
  'whiteout-and-back': (at) => [[file(`${at}/a/old`)], [file(`${at}/.wh.a`)], [folder(`${at}/a`), file(`${at}/a/new`)]],
  'whiteout-beside-its-file': (at) => [[file(`${at}/a`, 'old')], [file(`${at}/.wh.a`), file(`${at}/a`, 'new')]],
  'opaque-first': (at) => [
    [file(`${at}/a/old`), file(`${at}/a/b/old`)],
    [folder(`${at}/a`), file(`${at}/a/.wh..wh..opq`), file(`${at}/a/b/new`)],
  ],
  'opaque-last': (at) => [[file(`${at}/a/old`)], [folder(`${at}/a`), file(`${at}/a/new`), file(`${at}/a/.wh..wh..opq`)]],
  'opaque-below-a-later-layer': (at) => [[file(`${at}/a/1`)], [file(`${at}/a/.wh..wh..opq`), file(`${at}/a/2`)], [file(`${at}/a/3`)]],
  'hard-links': (at) => [[file(`${at}/a`, 'same', OWNED), hardLink(`${at}/b`, `${at}/a`, OWNED), hardLink(`${at}/c`, `/${at}/b`, OWNED)]],
  'hard-link-replaced': (at) => [[file(`${at}/a`, 'old'), hardLink(`${at}/b`, `${at}/a`)], [file(`${at}/a`, 'new')]],
  'hard-link-hidden': (at) => [[file(`${at}/a`, 'old'), hardLink(`${at}/b`, `${at}/a`)], [file(`${at}/.wh.a`)]],
  'hard-link-to-a-link': (at) => [[symlink(`${at}/a`, '/nowhere'), hardLink(`${at}/b`, `${at}/a`)]],
  'file-to-folder': (at) => [[file(`${at}/a`)], [folder(`${at}/a`), file(`${at}/a/b`)]],
  'folder-to-file': (at) => [[file(`${at}/a/b`)], [file(`${at}/a`, 'file')]],
  'folder-to-file-and-back': (at) => [[file(`${at}/a/old`)], [file(`${at}/a`)], [folder(`${at}/a`), file(`${at}/a/new`)]],
  'folder-to-link': (at) => [[file(`${at}/a/old`), file(`${at}/b/kept`)], [symlink(`${at}/a`, 'b')]],
  'link-to-folder': (at) => [
    [file(`${at}/b/kept`), symlink(`${at}/a`, 'b')],
    [folder(`${at}/a`), file(`${at}/a/new`)],
  ],
  'link-to-file': (at) => [[file(`${at}/b`, 'kept'), symlink(`${at}/a`, 'b')], [file(`${at}/a`, 'new')]],
  'through-a-relative-link': (at) => [[folder(`${at}/b`), symlink(`${at}/a`, 'b'), file(`${at}/a/new`)]],
  'through-an-absolute-link': (at) => [[folder(`${at}/b`), symlink(`${at}/a`, `/${at}/b`), file(`${at}/a/new`)]],
  'through-a-link-past-the-root': (at) => [[folder(`${at}/b`), symlink(`${at}/a`, `../../../../${at}/b`), file(`${at}/a/new`)]],
  'through-a-lower-link': (at) => [[folder(`${at}/b`), symlink(`${at}/a`, 'b')], [file(`${at}/a/new`)]],
  'links-of-all-kinds': (at) => [[symlink(`${at}/loop`, 'loop'), symlink(`${at}/up`, '../..', OWNED), symlink(`${at}/odd`, '//a/./b/')]],
  'missing-parents': (at) => [[file(`${at}/a/b/c`, '', OWNED)]],
  'parent-only-below': (at) => [[folder(`${at}/a`, { mode: 0o1777, ...OWNED })], [file(`${at}/a/b`)]],
  'parent-after-its-file': (at) => [[file(`${at}/a/b`), folder(`${at}/a`, { mode: 0o750, ...OWNED })]],
  'parent-changed': (at) => [[folder(`${at}/a`), file(`${at}/a/b`)], [folder(`${at}/a`, { mode: 0o700, ...OWNED })]],
  'parent-read-only': (at) => [[folder(`${at}/a`, { mode: 0o500 }), file(`${at}/x`), file(`${at}/a/b`)]],
  'forms-of-names': (at) => [
    [file(`/${at}/absolute`), file(`./${at}/dotted`), file(`${at}//./doubled`), file(`${at}/../${at.slice(6)}/up`)],
  ],
  'folder-without-a-slash': (at) => [[{ name: `${at}/a`, type: '5', mode: 0o711 }]],
  'odd-names': (at) => [['\xff\xfe', '\xc3\xbc', 'a b', 'a\\b', '-x', 'a:b,c', '$(x)', 'a\tb', '...'].map((name) => file(`${at}/${name}`))],
  'pax-names': (at) => [
    [
      file('x', '', { pax: { path: `${at}/${LONG}/${LONG}` } }),
      file('x', '', { pax: { path: `${at}/\xc3\xbc\xe2\x82\xac` } }),
      file('x', '', { pax: { path: `${at}/\xff` } }),
    ],
    [symlink(`${at}/link`, 'x', { pax: { linkpath: `${LONG}/${LONG}` } })],
  ],
  'gnu-names': (at) => [
    [
      gnuName('L', `${at}/${LONG}`),
      file('x', '', { fields: GNU_MAGIC }),
      gnuName('K', LONG),
      symlink(`${at}/link`, 'x', { fields: GNU_MAGIC }),
    ],
  ],
  'ustar-prefix': (at) => [[file('name', '', { fields: { 345: `${at}/${'p'.repeat(120)}` } })]],
  'oldest-format': (at) => [[file(`${at}/a`, 'v7', { type: '\0', fields: { 257: '\0'.repeat(8) } })]],
  'pax-of-others': (at) => [
    [{ name: 'global', type: 'g', content: paxRecords({ comment: 'a' }) }, file(`${at}/a`, '', { pax: { 'OTHER.key': '1' } })],
  ],
  'sparse-pax': (at) => {
    const pax = { 'GNU.sparse.major': '1', 'GNU.sparse.minor': '0', 'GNU.sparse.name': `${at}/a`, 'GNU.sparse.realsize': '66048' }
    return [[file(`${at}/GNUSparseFile.0/a`, '1\n65536\n512\n'.padEnd(512, '\0') + BLOCK, { pax })]]
  },
  devices: (at) => [[device(`${at}/char`, '3', 1, 3), device(`${at}/block`, '4', 7, 300), { name: `${at}/fifo`, type: '6', ...OWNED }]],
  modes: (at) => [
    [0, 0o4755, 0o2755, 0o6711, 0o777].map((mode) => file(`${at}/${mode.toString(8)}`, '', { mode, ...OWNED })),
    [
      folder(`${at}/sticky`, { mode: 0o1777 }),
      folder(`${at}/shared`, { mode: 0o2775, ...OWNED }),
      file(`${at}/shared/a`),
      folder(`${at}/shared/b`),
    ],
  ],
  'mode-with-its-type': (at) => [[file(`${at}/a`, '', { mode: 0o100640 }), folder(`${at}/b`, { mode: 0o40750 })]],
  'large-ids': (at) => [
    [
      file(`${at}/pax`, '', { pax: { uid: '2147483647', gid: '4000000000' } }),
      file(`${at}/gnu`, '', { fields: { ...GNU_MAGIC, 108: bytes('8000000010000000') } }),
    ],
  ],
  'names-of-owners': (at) => [[file(`${at}/a`, '', { ...OWNED, fields: { 265: 'root', 297: 'root' } })]],
  times: (at) => [
    [file(`${at}/zero`, '', { mtime: 0 }), file(`${at}/late`, '', { mtime: 2 ** 32 }), file(`${at}/pax`, '', { pax: { mtime: '1234.5' } })],
  ],
  attributes: (at) => [
    [
      file(`${at}/user`, '', { pax: { 'SCHILY.xattr.user.note': 'a\0b' } }),
      folder(`${at}/folder`, { pax: { 'SCHILY.xattr.user.note': 'c' } }),
      file(`${at}/capable`, 'x', { mode: 0o755, ...OWNED, pax: CAPABILITY }),
      file(`${at}/acl`, '', { mode: 0o640, pax: { 'SCHILY.xattr.system.posix_acl_access': ACL } }),
      file(`${at}/foreign`, '', { pax: { 'SCHILY.xattr.com.apple.provenance': 'd' } }),
    ],
  ],
  'attributes-replaced': (at) => [[file(`${at}/a`, '', { pax: CAPABILITY })], [file(`${at}/a`)]],
}
