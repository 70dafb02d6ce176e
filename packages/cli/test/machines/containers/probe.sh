#!/bin/sh
# The command of each image. It prints what it finds, and ends at the first signal, whose number it prints.
show() { sed "s|^|$1 |" | cat -v; }
words() { tr '\n\0' '~\n' <"/proc/$$/$1"; }
grep -E '^(Umask|Uid|Gid|SigBlk|NoNewPrivs)' /proc/self/status | tr '\t' ' ' | show process
id -G | tr ' ' '\n' | sort -nu | xargs | show groups
read -r _ _ _ _ group session _ </proc/$$/stat
echo "leads its group and its session: $((group == $$)) $((session == $$))"
words cmdline | cat -n | tr -s '\t ' ' ' | show word
words environ | show env
echo "directory $(readlink /proc/$$/cwd)"
[ /proc/$$/cwd -ef / ] || stat -L -c 'directory %a %u:%g' /proc/$$/cwd
echo "host $(hostname) $(cat /etc/hostname) $(grep -c '^127.0.0.1.localhost' /etc/hosts) $(readlink /etc/mtab)"
echo "input $(wc -c)"
for name in null zero full random urandom tty ptmx shm; do stat -L -c '%n %A %t:%T' /dev/$name; done | show device
[ ! -e /check ] || . /check
if [ -d /cases ]; then
  find /cases -mindepth 1 ! -type f -exec stat -c '%N %A %u:%g %t:%T' {} + | show file
  find /cases -type f -exec stat -c '%N %A %u:%g, %h names, %s bytes, time %Y' {} + | show file
  find /cases -type f -size +0 -exec md5sum {} + | show content
fi
for number in $(seq 16) $(seq 18 31) $(seq 34 64); do trap "echo signal $number; exit 0" $number; done
echo ready
while :; do sleep 0.2; done
