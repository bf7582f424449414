#!/bin/sh
# Usage: engine.sh ROOT WORK PROJECT [OPTION...]
# Runs the dockerd of the folder ROOT, in namespaces that the caller has created. ROOT stays as it
# is. The engine and its clients see WORK and PROJECT under their usual paths.
set -eu
root=$1 work=$2 project=$3
shift 3

cd "$work"
mkdir changes overlay root
mount -t overlay overlay -o "lowerdir=$root,upperdir=changes,workdir=overlay" root
cd root
mkdir -p old ".$work" ".$project"
mount --bind "$work" ".$work"
mount --bind -o ro "$project" ".$project"
mount --rbind /dev dev
mount --rbind /sys sys
mount -t proc proc proc
mount -t tmpfs tmpfs run
cp /etc/hosts etc
# This is slirp4netns, while the engine is online.
echo 'nameserver 10.0.2.3' >etc/resolv.conf
# The packages' scripts would do this.
ln -s iptables-nft usr/sbin/iptables
ln -s ip6tables-nft usr/sbin/ip6tables
ln -sfn /run var/run
echo 'root:x:0:0::/root:/bin/sh' >etc/passwd

pivot_root . old
export PATH=/usr/sbin:/usr/bin
umount --lazy /old
mount --make-rshared /
ip link set lo up
# As PID 1, the shell reaps the processes that Docker leaves behind.
dockerd --data-root "$work/data" "$@" &
wait
