#!/bin/bash
# The first process of a node with 4 GiB of memory. It runs containerd, the kubelet and kube-proxy, and kube-router if
# the sandbox has it. Usage: node.sh NUMBER KUBELET-OPTION IMAGE...
set -euo pipefail
. /mnt/scripts/isolation.sh
number=$1 option=$2
name=node$number

if [ "$(hostname)" != "$name" ]; then
  hostname "$name"
  for cgroup in $(hierarchies | awk -v name="$name" '{ print $2 "/" name }'); do
    join_cgroups "$cgroup"
    for limit in "$cgroup/memory.limit_in_bytes" "$cgroup/memory.max"; do
      if [ -e "$limit" ]; then echo 4G >"$limit"; fi
    done
  done
  exec unshare --cgroup bash "$0" "$@"
fi

# The kubelet insists on these machine-wide settings. It reads them from private files, and the real ones stay.
pretend_settings() {
  local setting file
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run)
    echo "${setting#*=}" >"$file"
    mount --bind -o ro "$file" "/proc/sys/${setting%=*}"
  done
}

connect() {
  local other
  ip link set lo up
  until ip link show eth0 >/dev/null 2>&1; do sleep 0.1; done
  ip address add "10.99.0.1$number/24" dev eth0
  ip link set eth0 up
  ip route add 10.96.0.0/16 dev eth0
  for other in 1 2 3 4; do
    if [ $other != "$number" ]; then ip route add 10.244.$other.0/24 via 10.99.0.1$other; fi
  done
  echo 1 >/proc/sys/net/ipv4/ip_forward
  mkdir /run/cni.d
  sed "s/NUMBER/$number/" /mnt/scripts/pods.conflist >/run/cni.d/pods.conflist
}

import_images() {
  local archive image count=0
  for archive in /mnt/stand-ins/{pause,etcd,nats}.tar; do ctr -n k8s.io images import "$archive"; done
  for image; do
    count=$((count + 1))
    ctr -n k8s.io images import "/mnt/image-$count.tar"
    ctr -n k8s.io images tag localhost/tavola:built "$image"
  done
  touch /var/lib/has-images
}

mount_kernel_files ''
leave_root_cgroup
pretend_settings
mkdir -p "/mnt/work/$name" "/mnt/logs/$name"
mount --bind "/mnt/work/$name" /var/lib
mount --bind "/mnt/logs/$name" /var/log
# A test that needs a full volume declares this one.
mount --mkdir -t tmpfs -o size=64m tmpfs /var/lib/small-disk
mount --make-rshared /
connect

containerd --config /mnt/scripts/containerd.toml >>/var/log/containerd.log 2>&1 &
until ctr version >/dev/null 2>&1; do sleep 0.5; done
[ -e /var/lib/has-images ] || import_images "${@:3}"

# Root may lack the capability to lower this score.
score=$(cat /proc/self/oom_score_adj)
kubelet --config /mnt/scripts/kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.99.0.1$number" \
  "$option" --oom-score-adj "$score" >>/var/log/kubelet.log 2>&1 &
kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0 \
  --oom-score-adj "$score" >>/var/log/kube-proxy.log 2>&1 &
if [ -e /mnt/kube-router ]; then
  until kubectl get "node/$name" >/dev/null 2>&1; do sleep 1; done
  kube-router --kubeconfig "$KUBECONFIG" --run-firewall --run-router=false --run-service-proxy=false \
    --enable-cni=false --service-cluster-ip-range 10.96.0.0/16 >>/var/log/kube-router.log 2>&1 &
fi
wait
