#!/bin/bash
# Writes a pause image and the product's image to images/. Nothing can be pulled, so the base is made of this Node and busybox.
set -euo pipefail
mkdir images
echo '{ "default": [{ "type": "insecureAcceptAnything" }] }' > policy.json
# By default buildah leaves a lock file in /etc/cni.
printf '[network]\nnetwork_config_dir = "%s"\n' "$TMPDIR/networks" > containers.conf
export CONTAINERS_CONF=$PWD/containers.conf
policy=(--signature-policy policy.json)
buildah() { LD_LIBRARY_PATH=$BUILDAH_LIBRARIES command buildah --storage-driver overlay "$@"; }

container=$(buildah from "${policy[@]}" scratch)
files=$(buildah mount "$container")
for path in bin/sleep usr/bin/env usr/bin/tee; do install -D "$BUSYBOX" "$files/$path"; done
buildah config --entrypoint '["/bin/sleep", "2147483647"]' "$container"
buildah commit "${policy[@]}" "$container" pause:1

node=$(node --print process.execPath)
install -D "$node" "$files/usr/local/bin/node"
for library in $(ldd "$node" | grep -o '/[^ ]*'); do install -D "$library" "$files$library"; done
buildah commit "${policy[@]}" "$container" base:1

# The Dockerfile has no RUN, so it needs no runtime.
buildah build "${policy[@]}" --isolation chroot --pull-never --build-arg BASE=localhost/base:1 --tag dwcp:1 "$CHECKOUT/deploy/image"
for name in pause dwcp; do buildah push "${policy[@]}" $name:1 "docker-archive:images/$name.tar:localhost/$name:1"; done
