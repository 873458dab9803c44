//go:build !linux

package chaos

// adoptOrphans leaves them to the system's init process.
func adoptOrphans() {}

// endDescendants cannot find the processes that have left their groups.
func endDescendants() {}
