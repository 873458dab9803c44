package controller

import (
	"errors"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/actors/controller/rollback"
	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	stampsFile = "metadata/stamps"
	// stampsFormat is the format of that file: a rollback.Record as a msgpack map, with the names of
	// its fields.
	stampsFormat = 1
)

func writeStamps(files vfs.FS, r rollback.Record) error {
	b, err := msgpack.Marshal(r)
	if err != nil {
		return err
	}
	return snapshot.Save(files, stampsFile, stampsFormat, b)
}

// ReadStamps returns the zero Record if the file is missing or damaged. The node then cannot prove
// where it left off, and counts as an older copy if another node has seen a stamp of it.
func ReadStamps(files vfs.FS) (r rollback.Record, err error) {
	b, err := loadFile(files, stampsFile, stampsFormat)
	if errors.Is(err, snapshot.ErrMissing) || errors.Is(err, snapshot.ErrCorrupt) {
		return r, nil
	}
	if err == nil {
		err = msgpack.Unmarshal(b, &r)
	}
	if err != nil {
		return r, fmt.Errorf("%s: %w", stampsFile, err)
	}
	return r, nil
}
