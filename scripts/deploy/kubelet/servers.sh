#!/bin/bash
# Starts Kubernetes with one node, CoreDNS and six volumes, and leaves them running. Only run.sh may call it: it relies on that confinement.
set -euo pipefail
mkdir cni pki volumes
await() {
  for _ in $(seq 300); do "$@" > /dev/null && return; sleep 1; done
  echo "still fails after 300 attempts: $*"
  return 1
}

openssl req -x509 -newkey rsa:2048 -nodes -keyout pki/key -out pki/crt -days 2 -subj /CN=api \
  -addext subjectAltName=IP:10.96.0.1,IP:10.88.0.1,IP:127.0.0.1
openssl genrsa -out pki/accounts 2048
token=$(openssl rand -hex 16)
echo "$token,admin,1,system:masters" > pki/tokens
kubectl config set-cluster test --server https://10.88.0.1:443 --certificate-authority pki/crt --embed-certs
kubectl config set-credentials admin --token "$token"
kubectl config set-context test --cluster test --user admin
kubectl config use-context test

cat > cni/10.conflist << END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "cni0", "isGateway": true,
  "ipam": { "type": "host-local", "subnet": "10.88.0.0/24", "routes": [{ "dst": "10.96.0.0/24" }] } }] }
END
cat > containerd.toml << END
version = 2
disabled_plugins = [
  "io.containerd.internal.v1.opt", "io.containerd.monitor.v1.cgroups", "io.containerd.snapshotter.v1.aufs",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper",
]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  disable_cgroup = true
  disable_apparmor = true
  disable_hugetlb_controller = true
  # Root may lack CAP_SYS_RESOURCE.
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "$CNI_PLUGINS"
    conf_dir = "$PWD/cni"
END
cat > kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
# The kubelet makes no cgroups and no firewall rules, and only reads sysctls.
cgroupsPerQOS: false
enforceNodeAllocatable: []
makeIPTablesUtilChains: false
protectKernelDefaults: true
oomScoreAdj: 0
failSwapOn: false
# An image that was deleted on a full disk could not be pulled again.
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 1Mi }
clusterDNS: [10.88.0.1]
clusterDomain: cluster.local
resolvConf: ""
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
END
# As kubeadm configures it, but without "forward". So names are cached for 30 s, as in most clusters.
cat > Corefile << END
.:53 {
  errors
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG
    pods insecure
    ttl 30
  }
  cache 30
}
END

etcd=http://127.0.0.1:2379
etcd --data-dir etcd --listen-client-urls $etcd --advertise-client-urls $etcd > logs/etcd.log 2>&1 &
containerd --config containerd.toml > logs/containerd.log 2>&1 &
kube-apiserver --etcd-servers $etcd --advertise-address 10.88.0.1 --secure-port 443 --tls-cert-file pki/crt --tls-private-key-file pki/key \
  --token-auth-file pki/tokens --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/24 --service-account-key-file pki/accounts \
  --service-account-signing-key-file pki/accounts --service-account-issuer https://10.96.0.1 \
  --kubelet-preferred-address-types InternalIP > logs/api-server.log 2>&1 &
await ctr version
for image in images/*.tar; do ctr --namespace k8s.io images import "$image"; done
await kubectl get --raw /readyz

controller=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
kube-controller-manager "${controller[@]}" --root-ca-file pki/crt --service-account-private-key-file pki/accounts \
  --flex-volume-plugin-dir "$PWD/flex" > logs/controller-manager.log 2>&1 &
kube-scheduler "${controller[@]}" > logs/scheduler.log 2>&1 &
kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip 10.88.0.1 --volume-plugin-dir "$PWD/flex" > logs/kubelet.log 2>&1 &
coredns -conf Corefile > logs/coredns.log 2>&1 &

# There is no storage class. A volume whose claim is deleted is never bound again.
for number in 1 2 3 4 5 6; do
  mkdir volumes/$number
  kubectl create --filename - << END
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$number }
spec:
  capacity: { storage: 10Gi }
  accessModes: [ReadWriteOncePod]
  local: { path: $PWD/volumes/$number }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [one] }] }] } }
END
done
await kubectl wait node/one --for condition=Ready --timeout 0
