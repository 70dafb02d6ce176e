// A new version of an image is tried by the guest itself, so that its trial goes on through a move, a failover and a crash of the node.

/**
 * The page that only the guest writes: the number of the last change of version that it has booted, and how that has gone. This is
 * `first` or `second` during a trial, `passed`, or `failed` and the reason. With the settings, it decides which root boots.
 */
export const VERDICT_OFFSET: number = 128 << 10
/** While this file exists, the settings are those of the former version. */
export const FORMER_FLAG = '/dev/.dwcp/former'
/** How long a version that has failed gets to end after its stop signal. */
const STOP_SECONDS = 30

/** Chooses the version of this boot, before the settings are read for good. Whoever removes /trial gives the verdict. */
export const CHOOSE_VERSION: string = String.raw`note_verdict() {
  echo "$serial $1" | dd of=/dev/vda bs=4096 seek=${VERDICT_OFFSET / 4096} count=1 iflag=fullblock conv=sync,fsync status=none
}
take_back() {
  rm /trial 2>/dev/null || return
  echo "$1" >/failed; say warn "the new version is rolled back, since $1"
}
# The node may write to a root as soon as its version has failed, so this verdict is the last thing that the guest writes.
boot_former() { [ ! -e /failed ] || { note_verdict "failed $(cat /failed)"; reboot -nf; }; }
(
  . /dev/.dwcp/settings
  # A machine with one disk has no versions.
  [ -n "$serial" ] || exit
  set -- $(part ${VERDICT_OFFSET} 32 | tr -cd 'a-z0-9 ') 0 passed
  [ "$1" = "$serial" ] || set -- $serial new
  case $2 in
    passed) ;;
    failed) : >${FORMER_FLAG};;
    new) if [ -z "$deadline_seconds" ]; then note_verdict passed; else : >/trial; note_verdict first; fi;;
    first) : >/trial; note_verdict second;;
    *) : >/trial; take_back 'its trial was cut short twice'; boot_former;;
  esac
)`

/** Watches the command of a version that is on trial. It counts its own seconds, so a pause of the machine uses none of them. */
export const WATCH_TRIAL: string = String.raw`is_listening() {
  [ -z "$health_ports" ] || netstat -ltn | awk -v ports=":($health_ports)\$" '$4 ~ ports && $4 !~ /^(127\.|::1:|::ffff:127\.)/ { found = 1 } END { exit !found }'
}
[ ! -e /trial ] || (
  cd /; waited=0; healthy=0
  until [ -e /pid ]; do sleep 1; done
  while sleep 1 && [ -e /trial ] && [ ! -e /stopping ]; do
    waited=$((waited + 1))
    if is_listening; then
      healthy=$((healthy + 1))
      [ $healthy -lt $healthy_seconds ] || { rm /trial && note_verdict passed && say info 'the new version is healthy'; }
    elif [ $waited -lt $deadline_seconds ]; then healthy=0
    elif take_back "it does not listen on the port $(echo $health_ports | sed 's/|/ or /g') after $deadline_seconds s"; then
      stop "$stop_signal"; sleep ${STOP_SECONDS}; stop KILL
    fi
  done
) 2>/dev/null &`

/** Follows each run of the command. One that ends on trial is not started again. */
export const END_TRIAL: string = String.raw`[ -e /stopping ] || ! take_back "its command has ended with the status $status" || off`
