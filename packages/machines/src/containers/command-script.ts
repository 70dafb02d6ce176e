// What the script on an image's disk says about the command. The first process of each release must be able to run it.
import { machineError } from '../errors.js'
import { becomeProgram, variablesScript } from '../qemu/exec/enter-image.js'
import type { ImageConfig } from './read-image.js'

/** The signals of Linux from number 1 on. The node's own system may number them differently. */
const SIGNALS =
  'HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS'
const RTMIN = 34
const RTMAX = 64
const SIGTERM = 15
const SIGNAL_NUMBERS = new Map([
  ...SIGNALS.split(' ').map((name, index) => [name, index + 1] as const),
  ...Object.entries({ IOT: 6, CLD: 17, POLL: 29, RTMIN, RTMAX }),
])

/** The number of a `StopSignal` such as `SIGQUIT`, `int`, `9` or `SIGRTMIN+3`. As in Docker, what names no signal stands for SIGTERM. */
export function signalNumber(text: string): number {
  const [, name = '', offset = '0'] = /^(?:SIG)?(\w+)((?<=RTMIN)\+\d+|(?<=RTMAX)-\d+)?$/.exec(text.toUpperCase()) ?? []
  const number = (SIGNAL_NUMBERS.get(name) ?? Number(name)) + Number(offset)
  return Number.isInteger(number) && number >= 1 && number <= RTMAX ? number : SIGTERM
}

/**
 * The shell function `start`, which becomes the command. It runs in the image as the image's user, and takes that user's home.
 *
 * @throws `ERR_MACHINE_IMAGE` if there is no command
 */
export function startFunction({ Entrypoint }: ImageConfig, command: readonly string[], env: ReadonlyMap<string, string>): string {
  // ENTRYPOINT [""] clears that of the base image.
  const words = [...(Entrypoint.length === 1 && Entrypoint[0] === '' ? [] : Entrypoint), ...command]
  if (!words[0]) throw machineError('ERR_MACHINE_IMAGE', 'the image names no command: give one')
  return `${variablesScript(env)}
start() {
  cd "$directory" || exit 126
  home=$1; ${becomeProgram(words)}
}`
}
