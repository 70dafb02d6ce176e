/**
 * The part of the guest's first process that keeps its time of day at its host's. The guest's own clock stands still in each pause, but
 * QEMU's real-time clock follows the host, also after a move.
 *
 * That clock tells whole seconds, so it is a lower bound, and a step to it never goes too far. A period of 0.9 s meets each tenth of its
 * second, which brings the guest closer within ten looks. A guest that has drifted ahead is slowed down, since programs bear that better
 * than a step back. A look starts no process, so an idle guest stays idle.
 */
export const KEEP_TIME: string = `mkfifo /never
while :; do
  before=$EPOCHSECONDS; read -r real </sys/class/rtc/rtc0/since_epoch || break; now=$EPOCHREALTIME
  if [ $((real * 1000000 - \${now%.*}\${now#*.})) -gt 200000 ] || [ $((before - real)) -gt 10 ]; then date -s @$real
  elif [ $((before - real)) -gt 1 ]; then adjtimex -q -o -10000
  fi
  read -r -t 0.9 _
done <>/never >/dev/null 2>&1 &`
