// Finds the sockets on which processes listen, as Linux lists them.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

export type Listening =
  { readonly kind: 'tcp' | 'udp'; readonly isOnLoopback: boolean; readonly port: number } | { readonly kind: 'unix'; readonly path: string }

const TCP_LISTEN = '0A'
const UNIX_ACCEPTS = '00010000'
/** 127.0.0.1 and ::1, as the tables write them. */
const LOOPBACK = ['0100007F', '00000000000000000000000001000000']

export function listeningOf(pid: number): readonly Listening[] {
  const open = new Set(readdirSync(`/proc/${pid}/fd`).map((fd) => targetOf(`/proc/${pid}/fd/${fd}`)))
  const rowsOf = (table: string, inodeAt: number): readonly string[][] =>
    readFileSync(`/proc/${pid}/net/${table}`, 'utf8')
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter((row) => open.has(`socket:[${row[inodeAt]}]`))
  const ports = (['tcp', 'udp'] as const).flatMap((kind) =>
    [...rowsOf(kind, 9), ...rowsOf(`${kind}6`, 9)].flatMap(([, address = '', , state]) => {
      const [host = '', port = ''] = address.split(':')
      return kind === 'udp' || state === TCP_LISTEN
        ? [{ kind, isOnLoopback: LOOPBACK.includes(host), port: Number.parseInt(port, 16) }]
        : []
    }),
  )
  const paths = rowsOf('unix', 6).flatMap((row) => (row[3] === UNIX_ACCEPTS ? [{ kind: 'unix', path: row[7] ?? '' } as const] : []))
  return [...ports, ...paths]
}

/** A descriptor may have been closed since it was listed. */
function targetOf(link: string): string | undefined {
  try {
    return readlinkSync(link)
  } catch {
    return undefined
  }
}
