#!/bin/bash
# Confines its namespaces, builds the images, starts Kubernetes, and runs its arguments as a command. It is the first process of the
# namespaces that test-pods.mjs makes, so all that it starts ends with it. The current folder is empty but for logs/.
set -euo pipefail
if [ $$ != 1 ] || [ -n "$(ip route show table all)" ]; then echo 'this script runs only through "npm run test:pods"' >&2; exit 1; fi
here=$(dirname "$0")
mkdir bin cache fake lib log tmp
export PATH=$PWD/bin:$PATH TMPDIR=$PWD/tmp KUBECONFIG=$PWD/admin.conf

# The only network is a bridge for the pods. The Service "kubernetes" is an address of lo, so neither kube-proxy nor a firewall is needed.
hostname one
ip link set lo up
ip link add cni0 type bridge
ip address add 10.88.0.1/24 dev cni0
ip link set cni0 up
ip address add 10.96.0.1/32 dev lo

# The root file system is read-only, but for this folder and the checkout. The kubelet, containerd and buildah insist on the other paths.
for folder in "$PWD" "$CHECKOUT"; do mount --rbind "$folder" "$folder"; done
cd "$PWD"
mount -o remount,bind,ro /
mount -t tmpfs none /run
for folder in cache lib log; do mount --bind $folder /var/$folder; done

# No cgroup can be made, joined or changed. Rootless runc goes on without one.
for folder in $(awk '$2 ~ "^/sys/fs/cgroup" { print $2 }' /proc/mounts); do mount -o remount,bind,ro "$folder"; done
printf '#!/bin/sh\nexec "%s" --rootless=true "$@"\n' "$RUNC" > bin/runc
chmod +x bin/runc

# Only the sysctls of the network belong to a namespace. The kubelet insists on six others, so it gets plain files to read in their place.
for folder in /proc/sys/*; do [ "$folder" = /proc/sys/net ] || mount --bind -o ro "$folder" "$folder"; done
for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=fake/$(basename "${pair%=*}")
  echo "${pair#*=}" > "$file"
  mount --bind "$file" "/proc/sys/${pair%=*}"
done

echo 'building the images'
bash "$here/images.sh" > logs/images.log 2>&1 || { tail logs/images.log; exit 1; }
echo 'starting Kubernetes'
bash "$here/servers.sh" > logs/servers.log 2>&1 || { tail logs/servers.log; exit 1; }
# The kubelet deletes a pod's log with the pod, and a second link keeps it.
while sleep 1; do cp --recursive --link --force log/pods logs 2> /dev/null || true; done &
# In the background, because the first process must go on reaping the orphans that containers leave.
"$@" &
wait $!
