//go:build !unix

package catalog

import (
	"errors"
	"os"
)

func awaitLock(*os.File, bool) error { return errors.ErrUnsupported }

func tryLock(*os.File) (bool, error) { return false, errors.ErrUnsupported }
