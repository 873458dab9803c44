//go:build !linux

package vfs

import "errors"

func allocate(uintptr, int64) error { return errors.ErrUnsupported }

func writeBack(uintptr, int64) error { return errors.ErrUnsupported }

func awaitWriteBack(uintptr) error { return errors.ErrUnsupported }

func allocateBeyondEnd(uintptr, int64, int64) error { return errors.ErrUnsupported }

func allocatedBytes(uintptr) (int64, error) { return 0, errors.ErrUnsupported }
