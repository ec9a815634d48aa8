#!/bin/bash
# The first process of a sandbox. It takes the arguments of guard.sh, unpacks the system and makes it the root.
# Of the host's files, only WORK, LOGS, these scripts and each NAME remain, below /mnt. Only the first two are writable.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
. "$here/isolation.sh"
work=$1 system=$2 logs=$3
root=$work/root

if [ ! -e "$work/cgroups" ]; then
  new_cgroups "$(basename "$work")" >"$work/cgroups"
  join_cgroups $(cat "$work/cgroups")
  # A cgroup competes for the cores as one process does, which is too little for a cluster beside other work.
  for cgroup in $(cat "$work/cgroups"); do
    if [ -e "$cgroup/cpu.shares" ]; then echo 10240 >"$cgroup/cpu.shares"; fi
    if [ -e "$cgroup/cpu.weight" ]; then echo 1000 >"$cgroup/cpu.weight"; fi
  done
  exec unshare --cgroup bash "$0" "$@"
fi
shift 3

share() {
  if [ -d "$2" ]; then mkdir "$root/mnt/$1"; else touch "$root/mnt/$1"; fi
  mount --bind -o "$3" "$2" "$root/mnt/$1"
}

mkdir "$root"
tar -x -f "$system" -C "$root"
mount --bind "$root" "$root"
mount --rbind /dev "$root/dev"
share work "$work" rw
share logs "$logs" rw
share scripts "$here" ro
while [ "$1" != -- ]; do
  share "${1%%=*}" "${1#*=}" ro
  shift
done
shift
mount_kernel_files "$root"
echo '127.0.0.1 localhost control' >"$root/etc/hosts"
rm -f "$root/etc/resolv.conf"
touch "$root/etc/resolv.conf"

cd "$root"
mkdir host
pivot_root . host
hash -r
umount --lazy /host
hostname control
ip link set lo up
leave_root_cgroup
export HOME=/root PATH=$PATH:/mnt
bash "/mnt/scripts/$1" "${@:2}"
touch /mnt/work/ready
# The first process collects the orphans of all others, which bash does while it waits.
sleep infinity &
wait $!
