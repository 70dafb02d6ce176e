// The agent is the way into the guest of an image. It uses the network, so the machine needs no further device, and what it says passes
// the gate of a durable machine.
import { GATEWAY } from '../../network/addresses.js'

/** No program of today uses this port, and the guest never chooses it for a connection. */
export const AGENT_PORT = 1
/** The agent's folder in the guest, outside of the image's root. */
export const AGENT_FOLDER = '/exec'
/** The gateway as /proc/net has it, with its lowest byte first, alone or within an address of IPv6. */
const GATEWAY_PATTERN = `^(0000000000000000FFFF0000)?${Buffer.from(Uint32Array.of(GATEWAY).buffer).toString('hex').toUpperCase()}:`

/**
 * Starts the agent. It is part of the settings, since a machine keeps the first process that it was made with.
 *
 * The agent runs the script with which a connection begins, but only if that comes from the gateway's address. Clients and other machines
 * appear under addresses of their own, and the image's processes cannot take this one without root. The table of sockets may skip a line
 * while it changes, so it is read up to three times. A plain `&` would make all commands ignore SIGINT.
 */
export const START_AGENT: string = String.raw`if [ $$ = 1 ] && mkdir -m 700 ${AGENT_FOLDER} 2>/dev/null; then
cat >${AGENT_FOLDER}/serve <<'END'
while read -r key inode && [ "$key" != ino: ]; do :; done </proc/self/fdinfo/1
tables="/proc/net/tcp6 /proc/net/tcp"
peer=$(awk -v inode="$inode" '$10 == inode { print ($3 ~ /${GATEWAY_PATTERN}/ ? "node" : "other"); exit }' $tables $tables $tables)
[ "$peer" = node ] && read -r length && script=$(dd bs="$length" count=1 iflag=fullblock status=none) && eval "$script"
END
(cd /; start-stop-daemon -S -b -p /dev/null -x /bin/nc -- -ll -p ${AGENT_PORT} -e /bin/setsid sh ${AGENT_FOLDER}/serve)
fi`

/** What a connection to the agent begins with. The braces keep the shell from running a script that was cut short. */
export function agentRequest(script: string): string {
  const whole = `{\n${script}\n}`
  return `${Buffer.byteLength(whole)}\n${whole}`
}
