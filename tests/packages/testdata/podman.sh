# shellcheck shell=bash
# Starts Podman with Docker's API in a sandbox, and builds the last two stages of the Containerfile.
# $HOME has the folder stage, with what the first stage would have made. $1 is Debian's base image.
# Podman keeps state in /var/lib and /etc/containers, and takes its locks in /dev/shm.
for dir in /var/lib /etc/containers /dev/shm; do mount -t tmpfs tmpfs "$dir"; done
# crun does not run where both versions of control groups are mounted. The sandbox has its own mounts.
! mountpoint -q /sys/fs/cgroup/unified || umount /sys/fs/cgroup/unified
mkdir -p "$HOME/containers" /var/lib/containers
mount --bind "$HOME/containers" /var/lib/containers
echo '{"default": [{"type": "insecureAcceptAnything"}]}' >/etc/containers/policy.json
printf '%s\n' '[storage]' 'driver = "overlay"' 'graphroot = "/var/lib/containers/storage"' \
  'runroot = "/run/containers/storage"' >/etc/containers/storage.conf
# Containers keep the sandbox's limits, which it may not be allowed to raise.
processes=$(ulimit -Hu | sed s/unlimited/4096/)
cat >/etc/containers/containers.conf <<END
[containers]
cgroups = "disabled"
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=$processes:$processes"]
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
compat_api_enforce_docker_hub = true
[network]
network_backend = "netavark"
END
# A bridge can take the MAC address of a new container. Unless it announces that, earlier ones lose DNS for 50 s.
echo 1 >/proc/sys/net/ipv4/conf/all/arp_notify
# Unknown names are not forwarded.
export AARDVARK_NO_PROXY=1
echo 'nameserver 10.88.0.1' >resolv.conf
mount --bind resolv.conf /etc/resolv.conf
podman import --quiet "$1" docker.io/library/debian:bookworm-slim >/dev/null
build() { podman build --quiet --pull=never --isolation chroot --layers=false --format docker "$@" stage >/dev/null; }
build --file Containerfile --tag docker.io/library/troupe
build --file Containerfile --target kafka --tag=docker.io/library/troupe-kafka:{latest,7.6.0,8.0.0}

podman system service --time 0 unix:///run/docker.sock >podman.log 2>&1 &
# Podman leaves the timers of health checks to systemd.
while sleep 0.5; do
  for id in $(podman ps --quiet --filter health=starting); do podman healthcheck run "$id" || true; done
done >health.log 2>&1 &
until [[ -S /run/docker.sock ]]; do sleep 0.1; done
