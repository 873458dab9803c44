package filetime

import (
	"io/fs"
	"syscall"

	"golang.org/x/sys/unix"
)

func birth(name string, info fs.FileInfo) int64 {
	var x unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME|unix.STATX_INO, &x)
	if err != nil || x.Mask&unix.STATX_BTIME == 0 || x.Ino != info.Sys().(*syscall.Stat_t).Ino {
		return 0
	}
	return x.Btime.Sec*1e9 + int64(x.Btime.Nsec)
}

func change(info fs.FileInfo) int64 { return info.Sys().(*syscall.Stat_t).Ctim.Nano() }
