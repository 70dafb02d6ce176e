// The steps by which a process of the guest becomes a program of the image. The image's own command and those of `exec` share them.

/** Makes one word of the shell of any text. */
export const quoted = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`

/** Links in the image may be absolute, so its paths mean the right thing only with the image as the root. */
export const INSIDE = 'inside() { chroot /new /dev/.dwcp/busybox "$@"; }'

/** Turns `user` and `group` into `uid`, `gid`, `groups` and `home`, or calls `fail`. It keeps two files under the prefix `$scratch`. */
export const FIND_USER: string = `uid=$user; gid=0; home=/; account=; groups=
for name in passwd group; do inside sh -c '[ -f $0 ] && exec /dev/.dwcp/busybox cat $0' /etc/$name >$scratch$name; done
while IFS=: read -r name _ number first _ folder _ || [ -n "$name" ]; do
  if [ "$name" = "$user" ] || [ "$number" = "$user" ]; then account=$name; uid=$number; gid=$first; home=$folder; break; fi
done <"$scratch"passwd
[ -z "$group" ] || gid=$group
while IFS=: read -r name _ number members || [ -n "$name" ]; do
  if [ -n "$group" ]; then [ "$name" != "$group" ] || gid=$number
  elif [ -n "$account" ]; then case ,$members, in *,"$account",*) [ "$number" = "$gid" ] || groups=$groups,+$number;; esac
  fi
done <"$scratch"group
case $uid in *[!0-9]*) fail "the image's /etc/passwd has no user $user";; esac
case $gid in *[!0-9]*) fail "the image's /etc/group has no group $group";; esac`

/**
 * The words of a command that runs a script in the image, as the user that was found, with the settings read and the home as `$0`. Root
 * enters `$directory`, which the user may be unable to do.
 */
export const enterImage = (script: string): string => String.raw`$tools/ld-linux-x86-64.so.2 --library-path $tools $tools/chroot \
  --userspec=+0:+$gid --groups=+$gid$groups /new /dev/.dwcp/busybox sh -c 'cd -- "$0" 2>/dev/null || { echo "dwcp: the image has no directory $0" >&2; exit 126; }; exec "$@"' "$directory" \
  /dev/.dwcp/busybox nsenter -F -S "$uid" /dev/.dwcp/busybox sh -c ${quoted(`. /dev/.dwcp/settings; ${script}`)} "$home"`

/** What the settings tell {@link becomeProgram} about the variables of the command. */
export function variablesScript(env: ReadonlyMap<string, string>): string {
  const given = new Map([...env].filter(([name, value]) => name !== 'HOME' || value !== ''))
  return `search_path=${quoted(env.get('PATH') ?? '')}
with_variables() { exec /dev/.dwcp/busybox env -i "HOME=$home" ${assignments(given)} "$@"; }`
}

/**
 * Replaces the shell, which has read the settings and has `$home`, by a program of the image.
 *
 * @param env - Variables beyond those of the settings, which they override.
 */
export function becomeProgram([program = '', ...words]: readonly string[], env: ReadonlyMap<string, string> = new Map()): string {
  const path = env.get('PATH')
  // Busybox's env would prefer its own programs to the image's, and take a path with "=" for a variable. Its start-stop-daemon only
  // executes the file, under the name that the image has given.
  return `name=${quoted(program)}; program=$name; path=${path === undefined ? '$search_path' : quoted(path)}; IFS=:; set -f
  case $program in */*) ;; *) for folder in $path; do [ -f "$folder/$program" ] && [ -x "$folder/$program" ] && program=$folder/$program && break; done;; esac
  case $program in */*) ;; *) echo "dwcp: the image has no program $program in its PATH" >&2; exit 127;; esac
  [ -e "$program" ] || { echo "dwcp: the image has no program $program" >&2; exit 127; }
  [ -f "$program" ] && [ -x "$program" ] || { echo "dwcp: the image's user may not execute $program" >&2; exit 126; }
  with_variables ${assignments(env)} \\
    /dev/.dwcp/busybox start-stop-daemon -S -p /dev/null -x "$program" -a "$name" -- ${words.map(quoted).join(' ')}`
}

const assignments = (env: ReadonlyMap<string, string>): string => [...env].map(([name, value]) => quoted(`${name}=${value}`)).join(' ')
