//go:build !linux && !darwin && !windows

package filetime

import "io/fs"

func birth(string, fs.FileInfo) int64 { return 0 }

func change(fs.FileInfo) int64 { return 0 }
