//go:build !linux

package node

func countInodes(string) inodeCount { return inodeCount{} }
