#!/bin/bash
# Starts the control plane, CoreDNS and the nodes, which share a bridge without a route out.
# Usage: cluster.sh NODES IMAGE... The archives /mnt/image-1.tar, /mnt/image-2.tar and so on get these names.
set -euo pipefail
. /mnt/scripts/isolation.sh
nodes=$1
shift
images=("$@")
ADDRESS=10.99.0.1
VOLUMES_PER_NODE=30
export KUBECONFIG=/mnt/work/kubeconfig

start() {
  "$@" >"/mnt/logs/$1.log" 2>&1 &
}

create_credentials() {
  local token
  openssl req -x509 -newkey rsa:2048 -nodes -keyout api.key -out api.crt -subj /CN=kubernetes -days 2 -addext \
    "subjectAltName=IP:$ADDRESS,IP:10.96.0.1,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local"
  openssl genrsa -out accounts.key 2048
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >tokens.csv
  kubectl config set-cluster sandbox --server "https://$ADDRESS:6443" --certificate-authority api.crt --embed-certs
  kubectl config set-credentials admin --token "$token"
  kubectl config set-context sandbox --cluster sandbox --user admin
  kubectl config use-context sandbox
}

start_control_plane() {
  start etcd --data-dir /run/etcd --log-level warn
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $ADDRESS \
    --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP \
    --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens.csv --authorization-mode RBAC \
    --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \
    --service-account-issuer https://kubernetes.default.svc.cluster.local
  until kubectl get --raw /readyz >/dev/null 2>&1; do sleep 1; done
  start kube-controller-manager --kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0 --root-ca-file api.crt \
    --service-account-private-key-file accounts.key --flex-volume-plugin-dir /run/flex
  start kube-scheduler --kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0
  start coredns -conf /mnt/scripts/Corefile
}

# A single node has no zone. Three nodes get one each, and a fourth is reserved for pods that name it.
start_node() {
  local option=--node-labels=
  if [ "$nodes" -gt 1 ]; then option=--node-labels=topology.kubernetes.io/zone=zone-$1; fi
  if [ "$1" = 4 ]; then option=--register-with-taints=reserved=true:NoSchedule; fi
  unshare --net --mount --pid --uts --ipc --fork --kill-child --propagation private \
    bash /mnt/scripts/node.sh "$1" "$option" "${images[@]}" >>"/mnt/logs/node$1.log" 2>&1 &
  while [ "$(readlink /proc/$!/ns/net)" = "$(readlink /proc/self/ns/net)" ]; do sleep 0.1; done
  ip link add "node$1" master lan up type veth peer name eth0 address "02:00:00:00:00:0$1" netns $!
  ip route replace "10.244.$1.0/24" via "10.99.0.1$1"
}

# Disconnects the node first, so that it closes no connection, and then kills all of its processes.
kill_node() {
  local cgroup
  ip link delete "node$1"
  kill -KILL "$2"
  wait "$2" || true
  for cgroup in $(hierarchies | awk -v name="node$1" '{ print $2 "/" name }'); do
    until find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null; do sleep 0.2; done
  done
}

# A node runs while there is no file /mnt/work/nodeN.off. Its disk stays.
power_node() {
  while true; do
    start_node "$1"
    until [ -e "/mnt/work/node$1.off" ]; do sleep 1; done
    kill_node "$1" $!
    while [ -e "/mnt/work/node$1.off" ]; do sleep 1; done
  done
}

# The kubelet applies fsGroup to `local` volumes. Like a new ext4 disk, each belongs to root and has a lost+found.
create_volumes() {
  local volume
  for volume in $(seq $VOLUMES_PER_NODE); do
    mkdir -p -m 700 "/mnt/work/node$1/disks/$volume/lost+found"
    cat <<YAML
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: node$1-$volume }
spec:
  capacity: { storage: 20Gi }
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: { path: /var/lib/disks/$volume }
  nodeAffinity:
    required:
      nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [node$1] }] }]
YAML
  done | kubectl create --validate=false --filename -
}

cd /run
ip link add lan address 02:00:00:00:00:ff up type bridge
ip address add $ADDRESS/24 dev lan
create_credentials
for node in $(seq "$nodes"); do power_node "$node" & done
start_control_plane
kubectl create --validate=false --filename /mnt/scripts/storage-class.yaml
for node in $(seq "$nodes"); do create_volumes "$node"; done
for node in $(seq "$nodes"); do
  kubectl wait "node/node$node" --for=create --timeout=10m
  kubectl wait "node/node$node" --for=condition=Ready --timeout=10m
done
