// Package filetime has the times of a file that fs.FileInfo lacks, in nanoseconds since 1970. Each
// is 0 if it is unknown. The package has no stable API.
package filetime

import "io/fs"

// Birth returns when a file was created. That sets it apart from a deleted one whose name or inode
// it has got. info is that of the name.
func Birth(name string, info fs.FileInfo) int64 { return max(birth(name, info), 0) }

// Change returns when a file or its attributes last changed. A program cannot set that back.
func Change(info fs.FileInfo) int64 { return change(info) }

// Differ reports whether two times are known and different.
func Differ(a, b int64) bool { return a != b && a != 0 && b != 0 }
