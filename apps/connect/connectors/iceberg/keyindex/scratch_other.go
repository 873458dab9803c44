//go:build !linux && !windows

package keyindex

import "os"

func openUnnamed(directory string) (*os.File, error) { return openAndUnlink(directory) }
