#!/bin/bash
# Runs a script of this folder in a sandbox, and removes the sandbox afterwards.
# Usage: guard.sh WORK SYSTEM.tar LOGS [NAME=PATH]... -- SCRIPT [ARGUMENT]...
# WORK is a new folder, beside which there are only those of other sandboxes. WORK/ready appears when the script has
# succeeded. The sandbox ends if the script fails, after its time limit, or when the input closes. That also happens if
# the caller is killed.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
work=$1
LIMIT_SECONDS=10800

# Removes the cgroups and files of a sandbox whose processes have been killed.
remove_sandbox() {
  local cgroup attempt
  for cgroup in $(cat "$1/cgroups" 2>/dev/null); do
    for attempt in $(seq 300); do
      [ -d "$cgroup" ] || break
      find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null && break
      # With cgroup v1, a frozen process does not die. runc freezes containers for a moment.
      find /sys/fs/cgroup/freezer/ -path "*/$(basename "$1")/*" -name freezer.state \
        -exec sh -c 'echo THAWED >"$1"' sh {} \; 2>/dev/null || true
      sleep 0.2
    done
    if [ -d "$cgroup" ]; then
      echo "The cgroup $cgroup is still in use." >&2
      return 1
    fi
  done
  rm -rf --one-file-system "$1"
}

# Every process of a sandbox inherits its lock, so a free lock means that a guard was killed before it could clean up.
exec 8<"$(dirname "$work")"
flock 8
for other in "$(dirname "$work")"/*/; do
  if [ -d "$other" ] && flock --nonblock "$other" true; then remove_sandbox "${other%/}" || true; fi
done
mkdir "$work"
exec 9<"$work" 8<&-
flock 9
trap 'remove_sandbox "$work"' EXIT

env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
  unshare --net --mount --pid --uts --ipc --fork --kill-child --propagation private \
  bash "$here/enter.sh" "$@" </dev/null &
sandbox=$!
echo $sandbox >"$work/pid"
trap 'kill -KILL $sandbox' INT TERM HUP
{
  read -r -t $LIMIT_SECONDS || true
  kill -KILL $sandbox
} <&0 9<&- &
watcher=$!

status=0
wait $sandbox 2>/dev/null || status=$?
kill $watcher 2>/dev/null || true
exit $status
