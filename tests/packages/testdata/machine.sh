# shellcheck shell=bash
# Boots systemd in a sandbox, on overlays of this machine's /etc, /usr and /var. All changes stay in memory.
# $1 is an empty directory, $2 the directory to show as /packages, and $3 the name of a control group to create.
set -eu
mount -t tmpfs -o mode=755 machine "$1"
cd "$1"
mkdir -p dev proc sys run tmp root packages groups
chmod 1777 tmp
for directory in etc usr var; do
  mkdir -p "$directory" layers/{lower,upper,scratch}/"$directory"
  mount --bind -o ro "/$directory" "layers/lower/$directory"
  mount -t overlay -o "lowerdir=/$directory,upperdir=layers/upper/$directory,workdir=layers/scratch/$directory" overlay "$directory"
done
for link in /bin /sbin /lib /lib64; do
  if [[ -L $link ]]; then cp -P "$link" .; fi
done
mount --bind -o ro "$2" packages
mount -t tmpfs -o mode=755 dev dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
touch dev/console
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys

# No unit of this machine starts, and the package managers behave as on a new one.
rm -rf etc/systemd/system/* usr/lib/systemd/system/*.wants usr/lib/systemd/system-generators etc/dpkg/dpkg.cfg.d/*
printf '[Unit]\nWants=systemd-journald.service\n' >etc/systemd/system/multi-user.target
echo 0123456789abcdef0123456789abcdef >etc/machine-id
echo '127.0.0.1 localhost' >etc/hosts

# systemd manages a new control group below the one of the test.
mount -t cgroup2 none groups
group=groups$(sed -n 's/^0:://p' proc/self/cgroup)/$3
mkdir "$group"
echo 0 >"$group/cgroup.procs"
umount groups
pivot_root . groups
umount --lazy /groups
echo started
exec env container=test unshare --cgroup setpriv --bounding-set -sys_module,-sys_rawio,-sys_time,-sys_boot \
  sh -c 'mount -t cgroup2 none /sys/fs/cgroup && exec /lib/systemd/systemd --unit multi-user.target' >/dev/null
