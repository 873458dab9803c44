package recovery

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Directory is the data directory of a stopped node. The caller holds its lock.
type Directory struct {
	Node message.NodeID
	// ID is the directory's id in its format file.
	ID    message.TopicID
	Files vfs.FS
}

// survivor is a directory that was read. Its ID is the one in force.
type survivor struct {
	Directory
	journal  *disk.StoredJournal
	metadata *controller.Stored
}

func openSurvivor(d Directory, now time.Time) (*survivor, error) {
	j, err := disk.OpenStored(d.Files)
	if err != nil {
		return nil, err
	}
	s := &survivor{Directory: d, journal: j}
	recovered := j.Recover(message.MetadataLog)
	err = recovered.Err
	if err == nil {
		s.metadata, err = controller.ReadStored(d.Files, recovered, now)
	}
	if err != nil {
		return nil, errors.Join(err, j.Close())
	}
	s.ID = s.metadata.Directory(d.ID)
	return s, nil
}

// extent is how far a log goes.
type extent struct {
	start, end int64
	lastEpoch  int32
}

// unread is the extent of a log on another machine.
var unread = extent{-1, -1, -1}

// readExtent opens a log as a start does, with what the journal has of it.
func (s *survivor) readExtent(img *image.Image, t *image.Topic, index int32, now time.Time) (extent, error) {
	id := t.PartitionID(index)
	r := s.journal.Recover(id)
	if r.Err != nil {
		return unread, r.Err
	}
	config := setting.TopicFrom(img.Config(message.ResourceTopic, t.Name), img.Layers(s.Node, setting.Values{}))
	l, _, err := log.Open(log.Options{FS: s.Files, Dir: id.Dir(), RecoveryPoint: r.RecoveryPoint, LogStart: r.LogStart,
		Config: log.Config{SegmentBytes: config.SegmentBytes, IndexIntervalBytes: config.IndexIntervalBytes, Gaps: config.CleanupCompact}}, now)
	if err != nil {
		return unread, err
	}
	err = l.ReplayJournal(r.Entries, now)
	e := extent{l.Start(), l.End(), l.LastEpoch()}
	return e, errors.Join(err, l.Close())
}
