/** The part of the guest's first process that runs the image's command as the image's user, until it ends. */
export const RUN_COMMAND: string = String.raw`uid=$user; gid=0; home=/; account=; groups=
for name in passwd group; do inside sh -c '[ -f $0 ] && cat $0' /etc/$name >/image-$name; done
while IFS=: read -r name _ number first _ folder _ || [ -n "$name" ]; do
  if [ "$name" = "$user" ] || [ "$number" = "$user" ]; then account=$name; uid=$number; gid=$first; home=$folder; break; fi
done </image-passwd
[ -z "$group" ] || gid=$group
while IFS=: read -r name _ number members || [ -n "$name" ]; do
  if [ -n "$group" ]; then [ "$name" != "$group" ] || gid=$number
  elif [ -n "$account" ]; then case ,$members, in *,"$account",*) [ "$number" = "$gid" ] || groups=$groups,+$number;; esac
  fi
done </image-group
case $uid in *[!0-9]*) fail "the image's /etc/passwd has no user $user";; esac
case $gid in *[!0-9]*) fail "the image's /etc/group has no group $group";; esac

# The pipes are open to all, since programs open /dev/stdout by its name. The secrets are in the variables HIDE_0 and so on.
mkfifo -m 666 /out /err
filter='BEGIN { for (count = 0; ("HIDE_" count) in ENVIRON; count++) { at = index(ENVIRON["HIDE_" count], "=")
    names[count] = substr(ENVIRON["HIDE_" count], 1, at - 1); texts[count] = substr(ENVIRON["HIDE_" count], at + 1) } }
  { line = $0
    for (each = 0; each < count; each++) { done = ""
      while ((at = index(line, texts[each])) > 0) {
        done = done substr(line, 1, at - 1) "[secret " names[each] "]"; line = substr(line, at + length(texts[each])) }
      line = done line }
    print mark line; fflush() }'
awk -v mark= "$filter" </out & filters=$!
awk -v mark='[warn ""] ' "$filter" </err & filters="$filters $!"
inside mkdir -p -- "$directory" 2>/dev/null || say warn "the image's WorkingDir is no folder, and cannot be made"
ulimit -n 1048576
# It runs in the foreground, since a shell makes what runs in the background ignore SIGINT and SIGQUIT.
# It has a session of its own, so that "kill 0" reaches nothing else. Root enters the working directory, which the user may be unable to
# do. So the "cd" of the function start, which the first process of 3.1.0 needs, must do nothing here.
sh -c 'echo $$ >/pid; exec setsid "$@" </dev/null >/out 2>/err' - $tools/ld-linux-x86-64.so.2 --library-path $tools $tools/chroot \
  --userspec=+0:+$gid --groups=+$gid$groups /new /dev/.dwcp/busybox sh -c 'cd -- "$0" || exit 126; exec "$@"' "$directory" \
  /dev/.dwcp/busybox nsenter -F -S "$uid" /dev/.dwcp/busybox sh -c '. /dev/.dwcp/settings; cd() { :; }; start "$0"' "$home" 2>/dev/null
status=$?
cd /proc; for pid in [0-9]*; do [ $pid/root -ef /new ] && kill -9 $pid; done
wait $filters
if [ $status = 0 ] || [ -e /stopping ]; then level=info; else level=error; fi
say $level "the command has ended with the status $status"`
