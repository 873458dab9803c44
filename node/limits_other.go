//go:build !linux && !darwin

package node

func openFilesLimit() (limit uint64, known bool) { return 0, false }
