//go:build !linux && !darwin

package store

import "os"

func setWriter(*os.File, string) {}

func writerOf(*os.File) string { return "" }
