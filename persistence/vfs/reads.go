package vfs

import (
	"os"
	"strconv"
	"strings"
)

// DeviceReads returns how many bytes this process has read from devices and not from the page
// cache. It does not touch the disk. It returns 0 except for a file system of OS on Linux.
func DeviceReads(files FS) int64 {
	if c, ok := files.(*cachedFS); ok {
		files = c.FS
	}
	if _, ok := files.(osFS); !ok {
		return 0
	}
	counters, _ := os.ReadFile("/proc/self/io")
	_, rest, _ := strings.Cut(string(counters), "\nread_bytes: ")
	number, _, _ := strings.Cut(rest, "\n")
	bytes, _ := strconv.ParseInt(number, 10, 64)
	return bytes
}
