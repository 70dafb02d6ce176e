import { enterImage, FIND_USER } from '../qemu/exec/enter-image.js'

/** The part of the guest's first process that runs the image's command as the image's user, until it and all that it has started have ended. */
export const RUN_COMMAND: string = String.raw`scratch=/image-
${FIND_USER}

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
# It has a session of its own, so that "kill 0" reaches nothing else. Its processes have a namespace, whose first one is a shell that waits
# for the command. When that ends, the kernel kills all others, wherever they have gone. /pid has the number that counts outside of it.
# The "cd" of the function start, which the first process of 3.1.0 needs, must do nothing here.
unshare -p -f sh -c 'mount -t proc proc /new/proc; "$@"; exit $?' - \
  sh -c 'read -r pid _ </proc/self/stat; echo $pid >/pid; exec setsid "$@" 2>/err' - \
  ${enterImage('cd() { :; }; start "$0"')} </dev/null >/out 2>/dev/null
status=$?
cd /; umount -l /new/proc
wait $filters
if [ $status = 0 ] || [ -e /stopping ]; then level=info; else level=error; fi
say $level "the command has ended with the status $status"`
