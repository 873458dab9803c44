package main

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/segment"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// openWithJournal is open with the journal applied to the segments. If the journal cannot be read,
// it calls do with the segments alone, and then fails.
func (d *dataDirFlags) openWithJournal(c *cobra.Command, do func(vfs.FS, []segment.Partition) error) error {
	return d.files(func(files vfs.FS) error {
		j, err := segment.OpenJournal(files)
		if err == nil {
			defer j.Close()
		}
		all, listErr := d.partitions(c, files, j)
		if listErr != nil {
			return listErr
		}
		for _, p := range all {
			err = errors.Join(err, j.Attach(p.Segments))
		}
		if err != nil {
			fmt.Fprintf(c.ErrOrStderr(), "troupe: %v\n", err)
		}
		if err == nil || errors.Is(err, segment.ErrNoJournal) {
			return do(files, all)
		}
		return cmp.Or(do(files, all), errReported)
	})
}
