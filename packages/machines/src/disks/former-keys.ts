// Cloud-init only ever adds SSH keys, so new data alone would leave a key that was taken out of it working. Only the guest can remove one,
// and it still has the data of each former instance, decoded.

/** The start of a public key of OpenSSH in base64, for RSA and DSA, Ed25519, ECDSA and security keys. A part of one would match others. */
const PUBLIC_KEY = 'AAAA(B3NzaC1|C3NzaC1|E2VjZHNh|GnNr|InNr)[0-9A-Za-z+/]{56,}'

/**
 * Gives the script that removes the keys which former seeds have named, and the present one does not. Such a hook runs before
 * cloud-init adds the present keys. An instance that a node has not named is of a system that has run elsewhere, and keeps its keys.
 *
 * @param root - The root of the guest's files.
 */
export const removeFormerKeys = (root = ''): string => String.raw`
cd ${root}/var/lib/cloud && [ ! -e instance/dwcp-keys-removed ] || exit 0
for former in instances/????????-????-????-????-????????????; do
  grep -qs NoCloud "$former/datasource" && grep -ahosE '${PUBLIC_KEY}' "$former/user-data.txt" "$former/cloud-config.txt"
done | sort -u | while read -r key; do
  grep -qsF "$key" instance/user-data.txt instance/cloud-config.txt && continue
  while IFS=: read -r user _ _ _ _ home _; do
    for file in "${root}$home/.ssh/authorized_keys" "${root}$home/.ssh/authorized_keys2" "${root}/etc/ssh/authorized_keys/$user"; do
      if [ -f "$file" ] && grep -qF "$key" "$file"; then sed -i "\\#$key#d" "$file"; fi
    done
  done <${root}/etc/passwd
done
sync; : >instance/dwcp-keys-removed
`
