#!/usr/bin/env bash
# Writes data.tar.gz, what a release stores, for released.nodes.test.ts: make.sh CHECKOUT, where that release is built.
# Both nodes and the server are killed, as nobody closes a node that crashes.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
release=$(cd "$1" && pwd)
# Journals name files by their whole paths.
work=/tmp/dwcp-released-4e39338
mkdir "$work"
cd "$work"
export XDG_STATE_HOME=$work/state
dwcp() { node "$release/packages/cli/dist/main.js" "$@"; }
start() { # NAME COMMAND…: waits for the first line, and leaves the process in pid_NAME and that line in line_NAME
  local name=$1
  shift
  node "$release/packages/cli/dist/main.js" "$@" --json >"$name.out" 2>"$name.err" &
  printf -v "pid_$name" %s $!
  until [ -s "$name.out" ]; do sleep 0.1; done
  printf -v "line_$name" %s "$(head -1 "$name.out")"
}
port() { grep -o '"port":[0-9]*' <<<"$1" | head -1 | cut -d: -f2; }

# A group's log with a store, and its backup.
start group node --plaintext --node-id one --group one --dir group --listen 127.0.0.1:0
for key in $(seq 1 12); do dwcp kv put "key/$key" "value $key" --dir group; done
dwcp kv del key/12 --dir group
dwcp cluster backup group.backup --dir group
dwcp kv put after-the-backup yes --dir group
kill -9 "$pid_group"

# Two nodes between which a workload went, there and back and there: ownership journals, and baselines of its memory.
start b node --plaintext --node-id b --dir b --listen 127.0.0.1:0 --mode hybrid
start a run "$release/packages/migration/dist/workloads/kv.wasm" --id store --plaintext --node-id a --dir a --listen 127.0.0.1:0 --mode hybrid
dwcp migrate store --dir a --to "127.0.0.1:$(port "$line_b")"
dwcp migrate store --dir b --to a
dwcp migrate store --dir a --to b
sleep 1
kill -9 "$pid_a" "$pid_b"

# A cluster's authority with two members, one of them revoked.
dwcp trust init --identity trust --cluster fleet --node-id first
dwcp identity request --identity second --node-id second >second.request
dwcp trust add second.request --identity trust >second.bundle
dwcp identity install second.bundle --identity second
dwcp identity request --identity third --node-id third >third.request
dwcp trust add third.request --identity trust >third.bundle
dwcp trust revoke third --identity trust >third.revocation

# A file that broke off: 8 MiB, each of another line.
for block in $(seq 1 8); do yes "block $block" | head -c 1048576 || true; done >large
touch -d 2026-01-02T03:04:05Z large
touch -d 2026-01-02T03:04:05Z large
mkdir received
start server serve --dir received --port 0 --plain
# A file goes on for the host that began it.
unshare --uts sh -c 'hostname laptop && exec "$@"' - \
  node "$release/packages/cli/dist/main.js" send large "dwcp://127.0.0.1:$(port "$line_server")" --plain --rate 4MiB/s --retry-for 0 >send.out 2>&1 &
sender=$!
sleep 1.5
kill -9 "$sender" "$pid_server"

# Deltas of each level.
seq 1 40000 >base
seq 1 40000 | sed 's/77$/seventy-seven/' >changed
for level in fast balanced small; do dwcp delta encode changed --base base --level "$level" -o "$level.delta"; done

rm -rf large base changed second* third* state ./*.out ./*.err
find . \( -type s -o -name lock \) -delete
tar -czf "$here/data.tar.gz" --owner=0 --group=0 ./*
rm -rf "$work"
