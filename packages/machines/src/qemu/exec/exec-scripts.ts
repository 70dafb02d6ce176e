// What the agent runs for one command of `exec` (docs/internals/wire/exec.md). The node brings these scripts, so they can change with its
// version.
import { machineError } from '../../errors.js'
import { AGENT_FOLDER } from './agent.js'
import { becomeProgram, enterImage, FIND_USER, INSIDE, quoted } from './enter-image.js'

export interface TerminalSize {
  readonly rows: number
  readonly columns: number
}

export interface CommandOptions {
  readonly command: readonly string[]
  readonly env?: Readonly<Record<string, string>> | undefined
  /** As the `User` of an image. */
  readonly user?: string | undefined
  readonly directory?: string | undefined
  readonly terminal?: TerminalSize | undefined
}

/** Linux takes 128 KiB in one argument, and the script that starts the program is one. */
const MAX_COMMAND_BYTES = 100 << 10
/** How long a command whose caller is gone has between SIGHUP and SIGKILL. */
const HANG_UP_SECONDS = 5

/** What the guest writes to a terminal before the command's output and after it. Its first byte occurs in no text of UTF-8. */
export const terminalMark = (id: string): string => `\xfe${id}`

/**
 * Runs the command. The rest of its connection is the standard input. It answers with the lines `ready`, `started` and `exit STATUS`, or
 * `refused WHY`. Its empty lines find out whether the node is still there.
 *
 * @param id - Digits, which no setting of a terminal changes.
 * @throws `ERR_MACHINE_IMAGE` if the command is too long
 */
export function commandScript(id: string, { command, directory, env, terminal, user }: CommandOptions): string {
  const become = becomeProgram(command, new Map(Object.entries({ ...(terminal && { TERM: 'xterm' }), ...env })))
  if (Buffer.byteLength(become) > MAX_COMMAND_BYTES)
    throw machineError('ERR_MACHINE_IMAGE', `a command and its variables may take ${MAX_COMMAND_BYTES >> 10} KiB: pass more as its input`)
  const [name, group = ''] = user?.split(':') ?? []
  const note = 'read -r pid _ </proc/self/stat; echo $pid >pid; echo started >&3; exec "$@" 3>&- 4>&-'
  const run = `exec nsenter -p/proc/$main/ns/pid setsid ${terminal ? '-c ' : ''}sh -c ${quoted(note)} - ${enterImage(`home=$0; ${become}`)}`
  const mark = String.raw`printf '\376%s' ${id} >$tty`
  const onTerminal = `read -r holder tty <holder; exec 4<>$tty; kill $holder; echo $tty >tty
  chown $uid $tty; stty -F $tty sane iutf8 ${terminal && sizeWords(terminal)}
  ${mark}; (${run} <&4 >&4 2>&4); status=$?; ${mark}`
  // Programs open their streams by name, as any user. A named pipe would block there once its writer has gone.
  const onPipes = `chmod 666 /proc/self/fd/0; (${run} >out 2>err); status=$?`
  return String.raw`exec 3>&1; . /dev/.dwcp/settings; tools=/disk/tools; scratch=./; ulimit -n 1048576
${name === undefined ? '' : `user=${quoted(name)}; group=${quoted(group)}`}
${directory === undefined ? '' : `directory=${quoted(directory)}`}
${INSIDE}
fail() { rm -rf ${folderOf(id)}; echo "refused $1"; exit; }
tries=0; until read -r main </pid; do [ $((tries += 1)) -lt 50 ] || fail "the image's own command is not running"; usleep 200000; done
mkdir ${folderOf(id)} && cd ${folderOf(id)} && mkfifo -m 666 out err holder || fail 'it has no memory left'
${FIND_USER}
echo ready
{
  trap '' PIPE; while echo; do sleep 2; done
  if read -r pid <pid; then kill -HUP -$pid; sleep ${HANG_UP_SECONDS}; kill -KILL -$pid; fi
  rm -rf ${folderOf(id)}; kill -KILL 0
} &
# Input that was cut off must not look as if it had ended.
{ trap '' PIPE; dd bs=64k status=none && echo >&3 || sleep 1000000; } | {
  ${terminal ? onTerminal : onPipes}
  rm -f pid; echo "exit $status"
}`
}

/**
 * Sends one output, until the command and its children have closed it or the node has gone. The connection is closed only when all is sent,
 * since Linux gives up on a closed one whose reader is slow.
 */
export const outputScript = (id: string, name: 'out' | 'err'): string => `exec 3<&0
dd if=${folderOf(id)}/${name} bs=64k status=none & relay=$!
{ read -r _; kill $relay; } <&3 &
wait $relay; pause=20000
while awk -v inode="$inode" '$10 == inode && $5 !~ /^0+:/ { unsent = 1 } END { exit !unsent }' $tables; do
  usleep $pause; [ $pause -gt 1000000 ] || pause=$((2 * pause))
done
kill 0`

/** Of busybox's programs, only telnetd can open a terminal. Its login tells the command's script the name. */
export const terminalScript = (id: string): string => String.raw`cd ${folderOf(id)} || exit
printf '#!/bin/sh\necho $$ $(tty) >holder; exec sleep 1000000\n' >login; chmod 700 login
exec telnetd -i -f /dev/null -l ./login`

/** Signals the command's process group, as a terminal does. */
export const signalScript = (id: string, signal: string): string =>
  `read -r pid <${folderOf(id)}/pid && kill -s ${quoted(signal.replace(/^SIG/, ''))} -$pid`

export const resizeScript = (id: string, size: TerminalSize): string =>
  `read -r tty <${folderOf(id)}/tty && stty -F $tty ${sizeWords(size)}`

const folderOf = (id: string): string => `${AGENT_FOLDER}/${id}`
const sizeWords = ({ columns, rows }: TerminalSize): string => `rows ${rows} cols ${columns}`
