#!/bin/sh
# Gives this machine its identity before the node starts. If it fails, systemd runs it again.
set -eu
has_certificate() { dwcp identity show --identity identity --json 2>/dev/null | grep -q notAfterMs; }

if [ "$NODE" = "${NODES%% *}" ]; then
  has_certificate || dwcp trust init --cluster "$CLUSTER" --node-id "$NODE" --identity identity
  members=$(dwcp trust list --identity identity --json | node -p 'JSON.parse(fs.readFileSync(0)).members.map((one) => one.nodeId).join(" ")')
  for node in $NODES; do
    case " $members " in *" $node "*) continue ;; esac
    # A file keeps the token out of the list of processes.
    (umask 077 && dwcp trust invite --node-id "$node" --domain trusted --lifetime 24h --identity identity >token)
    aws ssm put-parameter --name "$TOKENS/$node" --type SecureString --overwrite --value file://token >/dev/null
    rm token
  done
elif ! has_certificate; then
  token=$(aws ssm get-parameter --name "$TOKENS/$NODE" --with-decryption --query Parameter.Value --output text)
  echo "$token" | dwcp trust join - "$FIRST" --node-id "$NODE" --identity identity $JOIN_OPTIONS
  aws ssm delete-parameter --name "$TOKENS/$NODE"
fi
