package filetime

import (
	"io/fs"
	"syscall"
)

func birth(_ string, info fs.FileInfo) int64 {
	return info.Sys().(*syscall.Win32FileAttributeData).CreationTime.Nanoseconds()
}

func change(fs.FileInfo) int64 { return 0 }
