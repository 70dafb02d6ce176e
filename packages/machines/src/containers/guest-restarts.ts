// The command of an image is started again by the guest's first process, so that QEMU, its clients and its replication go on.

/** Where the guest has its record: how many restarts there were, and how many runs in a row have ended early. It takes one page. */
export const RESTARTS_OFFSET: number = 68 << 10
/** A command that has run this long has begun well, and the next delay is the shortest again. These three are Docker's. */
export const STEADY_SECONDS = 10
const FIRST_DELAY_MS = 100
const LONGEST_DELAY_MS = 60_000

/** The functions that write the record. A guest that shuts down clears it, so the count outlasts a failover, but not a stop. */
export const NOTE_RESTARTS: string = String.raw`note_restarts() { echo "$1 $2" | dd of=/dev/vda bs=4096 seek=${RESTARTS_OFFSET / 4096} conv=sync,fsync status=none; }
forget_restarts() { [ "${'${restart:-no}'}" = no ] || note_restarts 0 0; }`

/**
 * Repeats a script as the variable `restart` says. Each change of the record is followed by a line, on which the node reads it.
 *
 * @param run - Runs the command once in /new, and leaves its exit status in `status`.
 */
export const withRestarts = (run: string): string => String.raw`set -- $(part ${RESTARTS_OFFSET} 64 | tr -cd '0-9 ') 0 0
restarts=$1; early_ends=$2; tries=0; delay_ms=0
until [ -e /stopping ]; do
cd /new
steady_timer=
if [ "$early_ends" != 0 ] && [ "${'${restart:-no}'}" != no ]; then
  { sleep ${STEADY_SECONDS}; trap '' TERM; : >/steady; note_restarts $restarts 0; say info 'the command has run for ${STEADY_SECONDS} s since its restart'; } &
  steady_timer=$!
fi
${run}
rm -f /pid /out /err
[ -z "$steady_timer" ] || { kill $steady_timer; wait $steady_timer; } 2>/dev/null
[ ! -e /stopping ] || break
case $restart in always | unless-stopped) ;; on-failure*) [ $status != 0 ] || break;; *) break;; esac
if [ "$restart" = on-failure:$tries ]; then say error "the command has ended with the status $status, and has used all its restarts ($tries)"; break; fi
if [ -e /steady ]; then rm /steady; early_ends=0; delay_ms=0; fi
delay_ms=$((delay_ms == 0 ? ${FIRST_DELAY_MS} : 2 * delay_ms > ${LONGEST_DELAY_MS} ? ${LONGEST_DELAY_MS} : 2 * delay_ms))
tries=$((tries + 1)); restarts=$((restarts + 1)); early_ends=$((early_ends + 1))
note_restarts $restarts $early_ends
say warn "restart $restarts follows in $((delay_ms / 1000)).$((delay_ms % 1000 / 100)) s"
usleep $((delay_ms * 1000))
rm -rf /dev/shm/* /dev/shm/.[!.]* /dev/shm/..?*
done`
