package disk

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// unknownSetAside is the result of setUnknownAside.
type unknownSetAside struct {
	partition message.PartitionID
	// file is empty if the journal had no batches.
	file string
	err  error
}

// setUnknownAside saves the journal's batches of a partition that the metadata does not know. No
// replica will replay them, and its segments may lack them.
func setUnknownAside(c stage.Context, p *partitionState) {
	files, id, refs := c.FS(), p.checkpoint.Partition, p.toReplay
	c.Offload(loadCost, func() any {
		file, err := setEntriesAside(files, id, refs)
		return &unknownSetAside{id, file, err}
	})
}

// forgetUnknown frees the entries that were saved, unless a replica has started meanwhile.
func (d *Disk) forgetUnknown(c stage.Context, m *unknownSetAside) {
	if m.err != nil {
		c.Log().Error("journal records of an unknown partition not set aside; the journal keeps them",
			"directory", m.partition.Dir(), "err", m.err)
		return
	}
	if m.file != "" {
		c.Log().Warn("journal records of an unknown partition set aside",
			"directory", m.partition.Dir(), "file", m.file)
	}
	if p := d.partitions[m.partition]; p != nil && !p.deleted && !p.recoverRequested {
		d.forgetPartition(m.partition)
	}
}
