#!/bin/bash
# Stands in for systemctl and journalctl where the manual is typed (manual-machines.mjs): runs the command of a unit as its user.
set -e
log=/var/log/unit.log
[ "$(basename "$0")" = journalctl ] && exec cat "$log"
for word in "$@"; do case $word in -*) ;; *) words+=("$word") ;; esac; done
setting() { sed -n "s/^$1=//p" "/etc/systemd/system/${words[1]}.service"; }

stop() {
  [ -e /run/unit.pid ] || return 0
  kill -TERM "$(cat /run/unit.pid)"
  tail --pid="$(cat /run/unit.pid)" --sleep-interval=0.05 -f /dev/null
  rm /run/unit.pid
}
runs() { [ -e /run/unit.pid ] && kill -0 "$(cat /run/unit.pid)"; }
start() {
  runs && return 0
  said=$(stat --format=%s "$log" 2> /dev/null || echo 0)
  user=$(setting User)
  HOME=$(getent passwd "$user" | cut -d: -f6)
  export HOME
  cd "$HOME"
  # shellcheck source=/dev/null
  OPTIONS=$(sed -n 's/^OPTIONS=//p' "$(setting EnvironmentFile)")
  # The hosts share one network, so each has a loopback address of its own, which also stands for all its addresses.
  OPTIONS=${OPTIONS//0.0.0.0/$(cat /etc/manual-address)}
  command=$(setting ExecStart | sed "s/127.0.0.1/$(cat /etc/manual-address)/")
  setsid setpriv --reuid "$user" --regid "$user" --clear-groups ${command/'$OPTIONS'/$OPTIONS} >> "$log" 2>&1 < /dev/null &
  echo $! > /run/unit.pid
  # "dwcp service" has reloaded the units, and must wait for the node by itself, as under systemd.
  rm /run/unit.reloaded 2> /dev/null && return 0
  # Who types the next command is slower than a node that starts.
  until [ "$(stat --format=%s "$log")" -gt "$said" ]; do sleep 0.05; done
}
case ${words[0]} in
  enable | start) start ;;
  restart) stop; start ;;
  stop) stop ;;
  is-active) runs && echo active ;;
  daemon-reload) runs || touch /run/unit.reloaded ;;
  *) echo "systemctl ${words[0]}: not known here" >&2; exit 1 ;;
esac
