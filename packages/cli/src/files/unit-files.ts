// The texts that systemd reads. Each has rules of its own for quotes: see systemd.service(5) and systemd.exec(5).

import { usageError } from '../errors.js'
import { parseDuration } from '../terminal/units.js'

export const USER = 'dwcp'
export const UNIT = 'dwcp'
export const UNIT_FILE: string = `/etc/systemd/system/${UNIT}.service`
export const OPTIONS_FILE = '/etc/dwcp'
/** The node's identity, in the home of its user. */
export const IDENTITY = 'identity'

const PLAIN = /^[\w@%+=:,./[\]-]+$/
/** A value goes on in the next line after a backslash, and within quotes. */
const OPTIONS_LINE = /^[ \t]*OPTIONS[ \t]*=[ \t]*(?:"(?:\\[\s\S]|[^"\\])*"|'[^']*')?(?:\\[\s\S]|[^\n\\])*\n?/gm

/**
 * The unit. An `--api` in the options comes later, and so takes the place of the one here.
 *
 * @param command - The words that start `dwcp`.
 * @param options - The text of the file with the node's options.
 */
export function unitText(command: readonly string[], home: string, options: string): string {
  const line = options.match(OPTIONS_LINE)?.at(-1) ?? ''
  const secondsOf = (flag: string, usual: number): number => {
    const given = [...line.matchAll(new RegExp(`${flag}[= ]+([\\w.]+)`, 'g'))].at(-1)?.[1]
    return given === undefined ? usual : Math.ceil(parseDuration(given, flag) / 1000)
  }
  const words = command.map((word) => quoted(word).replaceAll(/[%$]/g, '$&$&'))
  return `# "dwcp service" writes this file. The node's options are in ${OPTIONS_FILE}, and "systemctl edit ${UNIT}" changes the rest.
[Unit]
Description=DWCP node
Wants=network-online.target
After=network-online.target remote-fs.target
RequiresMountsFor=${quoted(home).replaceAll('%', '%%')}
StartLimitIntervalSec=0

[Service]
User=${USER}
WorkingDirectory=~
EnvironmentFile=${OPTIONS_FILE}
ExecStart=${words.join(' ')} node --identity ${IDENTITY} --api 127.0.0.1:7480 $OPTIONS
Restart=on-failure
RestartSec=2
# Virtual machines outlive their node, which adopts them at its next start.
KillMode=process
# They do not outlive the host. This tells the node that it has to move them, or shut them down.
ExecStop=+/bin/sh -c '[ -z "$$MAINPID" ] || [ "$$(systemctl is-system-running)" != stopping ] || kill -s PWR "$$MAINPID"'
# Longer than --drain-timeout and --shutdown-timeout together.
TimeoutStopSec=${secondsOf('--drain-timeout', 60) + secondsOf('--shutdown-timeout', 90) + 60}
# Each QEMU is a process of this unit. One that runs out of memory must not stop the node, nor their threads use up one limit.
OOMPolicy=continue
TasksMax=infinity
LimitNOFILE=65536
# QEMU's bridge helper gains a capability, so --allow-bridge does not work under NoNewPrivileges or a setting that implies it.

[Install]
WantedBy=multi-user.target
`
}

/** The line with the node's options. systemd takes the quotes off twice: when it reads the file, and when it splits `$OPTIONS`. */
export function optionsLine(words: readonly string[]): string {
  const value = words.map(quoted).join(' ')
  return `OPTIONS=${words.every((word) => PLAIN.test(word)) ? value : `"${value.replaceAll(/["\\$`]/g, '\\$&')}"`}`
}

/** The file with the node's variables. Its other lines stay, and without new options the former ones stay too. @throws `ERR_CLI_USAGE` */
export function optionsText(former: string, words: readonly string[]): string {
  if (words.length === 0 && former.search(OPTIONS_LINE) >= 0) return former
  const line = optionsLine(words)
  // A member that started without these would leave its group, or begin another one.
  const lost = [/--group\b/, /--cluster\b/].find((flag) => flag.test(former.match(OPTIONS_LINE)?.at(-1) ?? '') && !flag.test(line))
  if (lost)
    throw usageError(`${OPTIONS_FILE} has ${lost.exec(former)?.[0]}, and the new options lack it: give it again, or take it out there`)
  return `${line}\n${former.replaceAll(OPTIONS_LINE, '')}`
}

function quoted(word: string): string {
  if (/\p{Cc}/u.test(word)) throw usageError(`${JSON.stringify(word)} has a control character, which a service cannot be given`)
  return PLAIN.test(word) ? word : `"${word.replaceAll(/["\\]/g, '\\$&')}"`
}
