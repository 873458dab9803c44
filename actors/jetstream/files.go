package jetstream

import (
	"errors"
	"io/fs"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// indexSaver writes the index to files beside the log, so that a start does not read the whole log.
type indexSaver struct {
	saving  *index.Saving
	request stage.RequestID
	// notBefore is the end of the pause after an error.
	notBefore time.Time
	// unsure are deleted messages that exist again if the leader changes now: their deletion is not
	// stored yet.
	unsure map[uint64]bool
}

const (
	openCost      = 5 * time.Millisecond
	saveIndexCost = 5 * time.Millisecond
	// saveIndexPause is the pause after an error, such as a full disk. The log has everything.
	saveIndexPause = 10 * time.Second
)

// handleIndex dispatches the messages about the files of the index.
func (s *Stream) handleIndex(c stage.Context) {
	switch m := c.Message().(type) {
	case *indexOpened:
		s.indexOpened(c, m)
	case *indexSaved:
		s.indexSaved(c, m)
	case *message.AwaitStreamIndex:
		s.awaitIndex(c, m)
	case *message.ReadStreamIndex:
		s.readIndexPart(c, m)
	case *indexPartRead:
		c.Answer(m.caller, m.answer)
	case *indexPartWritten:
		s.indexPartWritten(c, m)
	}
}

// indexFiles returns the files for a new index.
func (s *Stream) indexFiles(c stage.Context) index.Files {
	return index.Files{FS: c.FS(), Dir: s.id.Dir(), BlockSize: s.options.IndexBlock, Prefix: string(s.definition.Prefix),
		SubjectBytes: s.options.SubjectBytes, Instance: c.Rand().Uint64()}
}

// closeIndexFiles leaves no file open between two messages.
func (s *Stream) closeIndexFiles() {
	if s.content != nil {
		s.content.CloseFiles()
	}
}

// epochsToSave returns the function that finds the leader epoch of a message. The log has none for
// the object store. Those messages get the latest epoch whose log is known to begin with the index.
func (s *Stream) epochsToSave(view logview.View) func(sequence uint64) int32 {
	b, latest := view.Bounds(), max(s.follow.epoch, 0)
	if s.follow.leading {
		latest = s.leadership.LeaderEpoch
	}
	return func(sequence uint64) int32 {
		if b.IsRemote(int64(sequence) - 1) {
			return latest
		}
		return view.EpochAt(int64(sequence) - 1)
	}
}

// remoteEpoch stands for the leader epoch of the records in the object store. They are committed,
// so only an unclean election can put others in the place of those that an index has.
func (s *Stream) remoteEpoch() int32 { return max(s.leadership.UncleanEpoch, 0) }

// openIndex opens the index that was saved, or begins an empty one at the log start.
func (s *Stream) openIndex(c stage.Context, view logview.View, b logview.Bounds) {
	s.name = config.StreamName(s.leadership.TopicName, s.id.Index, s.leadership.Partitions)
	s.advisor.stream = s.name
	s.definition = config.FromTopic(s.name, &s.leadership.Config, len(s.leadership.Replicas))
	d, files, now, remoteEpoch := s.definition, s.indexFiles(c), c.Now(), s.remoteEpoch()
	s.follow.watching = false
	s.follow.request = c.Offload(openCost, func() any {
		x, err := content.Open(d.Stream, files, index.OpenOptions{
			Epoch: func(sequence uint64) int32 { return view.EpochAt(int64(sequence) - 1) },
			Uploaded: func(sequence uint64, epoch int32) bool {
				at := int64(sequence) - 1 // another replica may have saved it
				return b.Start() <= at && at < max(b.LogStart, min(b.Tier.OrZero().End, b.LogEnd)) && epoch >= remoteEpoch
			},
		})
		// A replica that starts where the tier ends can learn of the tier after it has begun its index.
		if x == nil || b.Tier != nil && x.LogStart > b.Start() {
			return &indexOpened{content: content.New(d.Stream, uint64(b.Start())+1, files), epoch: -1, err: err}
		}
		last := int64(x.NextSequence()) - 2
		opened := &indexOpened{content: x, epoch: view.EpochAt(last), err: err}
		if b.IsRemote(last) {
			opened.epoch = remoteEpoch
		}
		if d.Stream.Duplicates > 0 && x.HasIDs(now) {
			at, found, err := view.OffsetForTime(now.Add(-d.Stream.Duplicates).UnixMilli(), b.HighWatermark)
			opened.err = err
			if found && at.Offset <= last {
				opened.remember = uint64(at.Offset) + 1
			}
			// The window may begin in the store.
			if b.IsRemote(b.LogStart-1) && (!found || at.Offset <= b.LogStart) {
				if first := max(x.WindowStart(now), uint64(b.Start())+1); first < x.NextSequence() {
					opened.remember = first
				}
			}
		}
		return opened
	})
}

// indexOpened is the result of openIndex.
type indexOpened struct {
	content  *content.Content
	epoch    int32
	remember uint64
	err      error
}

func (s *Stream) indexOpened(c stage.Context, m *indexOpened) {
	if c.Answers() != s.follow.request {
		return
	}
	s.follow.request = 0
	if m.err != nil {
		c.Log().Warn("stream: the saved index cannot be used, and the log is read", "stream", s.name, "err", m.err)
	}
	s.content = m.content
	s.content.FeaturesAt = func(sequence uint64) config.Features { return s.definition.FeaturesAt(s.id.Index, sequence) }
	s.content.LogStart = max(s.content.LogStart, s.follow.logStart)
	s.follow.epoch = m.epoch
	s.follow.remember = m.remember
	s.continueFollow(c)
}

// saveIndex writes full blocks of the index, and subjects above their limit.
func (s *Stream) saveIndex(c stage.Context) {
	v := &s.index
	// The disk may delete what is uploaded, and the next start must not depend on the object store.
	if s.content != nil && s.leadership.Tier.HasRecords() {
		s.content.FinishUpTo(uint64(s.leadership.Tier.End))
	}
	if v.request != 0 || s.content == nil || !s.content.NeedsSaving() || c.Now().Before(v.notBefore) {
		return
	}
	view, _ := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View)
	if view == nil {
		return // the replica is about to stop
	}
	if s.follow.remember == 0 {
		s.content.IDsFrom = s.content.FirstID(c.Now())
	}
	saving, err := s.content.Save(index.SaveOptions{Unsure: v.unsure, Epoch: s.epochsToSave(view), Tiered: s.leadership.Tier.HasRecords()})
	if err != nil {
		c.Fail(err)
	}
	v.saving = saving
	v.request = c.Offload(saveIndexCost, func() any { return &indexSaved{saving.Run()} })
}

// indexSaved is the result of saveIndex.
type indexSaved struct{ err error }

func (s *Stream) indexSaved(c stage.Context, m *indexSaved) {
	v := &s.index
	if c.Answers() != v.request {
		return
	}
	if v.saving == nil { // the stream was reset meanwhile, and waits to open its index
		v.request = 0
		s.continueFollow(c)
		return
	}
	s.content.Saved(v.saving)
	if !s.active {
		s.content.Unload(0) // a follower reads nothing
	}
	v.request = 0
	v.saving = nil
	if m.err != nil && !errors.Is(m.err, fs.ErrNotExist) {
		c.Log().Warn("stream: the index cannot be saved; the next start reads more of the log", "stream", s.name, "err", m.err)
	}
	if m.err != nil {
		v.notBefore = c.Now().Add(saveIndexPause)
	}
}
