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

// streamIndex is the stream's index. It opens and saves its files, copies them from another
// replica, and reads the records that it lacks. The actor adds those, since they concern consumers.
type streamIndex struct {
	replica *replica
	asked   openRequests
	remote  *remoteReader
	memory  *indexMemory
	// blockSize is Options.IndexBlock.
	blockSize int

	// content is nil until the index is open.
	content *content.Content
	// unsure are deleted messages that exist again if the leader changes now: their deletion is not
	// stored yet.
	unsure index.SequenceSet
	follow follow
	saver  indexSaver
	copier indexCopier
}

// indexSaver writes the index to files beside the log, so that a start does not read the whole log.
type indexSaver struct {
	saving  *index.Saving
	request stage.RequestID
	// notBefore is the end of the pause after an error.
	notBefore time.Time
	// isAwaited is set if records wait for the end of this save.
	isAwaited bool
}

const (
	openCost      = 5 * time.Millisecond
	saveIndexCost = 5 * time.Millisecond
	// saveIndexPause is the pause after an error, such as a full disk. The log has everything.
	saveIndexPause = 10 * time.Second
)

// handle dispatches the messages about the log and the files of the index. It reports whether the
// stream continues to follow the log now.
func (x *streamIndex) handle(c stage.Context, active bool) (follow bool) {
	switch m := c.Message().(type) {
	case *message.LogChanged:
		return x.logChanged(c, m)
	case *indexOpened:
		return x.opened(c, m)
	case *indexSaved:
		return x.saved(c, m, active)
	case *message.AwaitStreamIndex:
		x.copier.holdPartition(c, m)
		return true
	case *message.ReadStreamIndex:
		x.readPart(c, m)
	case *indexPartRead:
		c.Answer(m.caller, m.answer)
	case *indexPartWritten:
		return x.partWritten(c, m)
	}
	return false
}

// newFiles returns the files for a new index.
func (x *streamIndex) newFiles(c stage.Context) index.Files {
	files := index.Files{FS: c.FS(), Dir: x.replica.id.Dir(), BlockSize: x.blockSize, Prefix: string(x.replica.definition.Prefix),
		SubjectBytes: x.memory.subjectBytes(), Instance: c.Rand().Uint64()}
	if m := x.replica.leadership.Mirror; m != nil {
		files.Promotion = m.PromotedEpoch
	}
	return files
}

// closeFiles leaves no file open between two messages.
func (x *streamIndex) closeFiles() {
	if x.content != nil {
		x.content.CloseFiles()
	}
}

// epochsToSave returns the function that finds the leader epoch of a message. The log has none for
// the object store. Those messages get the latest epoch whose log is known to begin with the index.
func (x *streamIndex) epochsToSave(view logview.View) func(sequence uint64) int32 {
	b, latest := view.Bounds(), max(x.follow.epoch, 0)
	if x.follow.leading {
		latest = x.replica.leadership.LeaderEpoch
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
func (r *replica) remoteEpoch() int32 { return max(r.leadership.UncleanEpoch, 0) }

// prepareOpen takes the next step that must precede open, and reports whether none is left.
func (x *streamIndex) prepareOpen(c stage.Context, b logview.Bounds, await *message.WatchLog) bool {
	switch {
	case x.saver.request != 0: // a save of the last index removes files that the next would use
	case x.copier.copy != nil:
		x.askPart(c)
	case x.copier.awaitsLog(x.replica.leadership, b):
		x.watch(c, await)
	default:
		return true
	}
	return false
}

// open opens the index that was saved, or begins an empty one at the log start.
func (x *streamIndex) open(c stage.Context, view logview.View, b logview.Bounds) {
	d, files, now, remoteEpoch := x.replica.definition, x.newFiles(c), c.Now(), x.replica.remoteEpoch()
	x.reserveForOpen(files)
	x.follow.watching = false
	x.follow.request = c.Offload(openCost, func() any {
		stored, err := content.Open(d.Stream, files, index.OpenOptions{
			Epoch: func(sequence uint64) int32 { return view.EpochAt(int64(sequence) - 1) },
			Uploaded: func(sequence uint64, epoch int32) bool {
				at := int64(sequence) - 1 // another replica may have saved it
				return b.Start() <= at && at < max(b.LogStart, min(b.Tier.OrZero().End, b.LogEnd)) && epoch >= remoteEpoch
			},
		})
		// A replica that starts where the tier ends can learn of the tier after it has begun its index.
		if stored == nil || b.Tier != nil && stored.LogStart > b.Start() {
			return &indexOpened{content: content.New(d.Stream, uint64(b.Start())+1, files), epoch: -1, err: err}
		}
		last := int64(stored.NextSequence()) - 2
		opened := &indexOpened{content: stored, epoch: view.EpochAt(last), err: err}
		if b.IsRemote(last) {
			opened.epoch = remoteEpoch
		}
		if d.Stream.Duplicates > 0 && stored.HasIDs(now) {
			// After a start, the high watermark can be below the end of the saved index.
			end := max(b.HighWatermark, last+1)
			at, found, err := view.OffsetForTime(now.Add(-d.Stream.Duplicates).UnixMilli(), end)
			opened.err = err
			if found && at.Offset <= last {
				opened.remember = uint64(at.Offset) + 1
			}
			// The window may begin in the store.
			if b.IsRemote(b.LogStart-1) && (!found || at.Offset <= b.LogStart) {
				if first := max(stored.WindowStart(now), uint64(b.Start())+1); first < stored.NextSequence() {
					opened.remember = first
				}
			}
		}
		return opened
	})
}

// indexOpened is the result of open.
type indexOpened struct {
	content  *content.Content
	epoch    int32
	remember uint64
	err      error
}

func (x *streamIndex) opened(c stage.Context, m *indexOpened) (follow bool) {
	if c.Answers() != x.follow.request {
		return false
	}
	x.follow.request = 0
	if m.err != nil {
		c.Log().Warn("stream: the saved index cannot be used, and the log is read", "stream", x.replica.name, "err", m.err)
	}
	x.content = m.content
	x.content.FeaturesAt = func(sequence uint64) config.Features {
		return x.replica.definition.FeaturesAt(x.replica.id.Index, sequence)
	}
	x.content.LogStart = max(x.content.LogStart, x.follow.logStart)
	x.follow.epoch = m.epoch
	x.follow.remember = m.remember
	return true
}

// save writes full blocks of the index, and subjects above their limit.
func (x *streamIndex) save(c stage.Context) {
	v := &x.saver
	// The disk may delete what is uploaded, and the next start must not depend on the object store.
	if x.content != nil && x.replica.leadership.Tier.HasRecords() {
		x.content.FinishUpTo(uint64(x.replica.leadership.Tier.End))
	}
	if v.request != 0 || x.content == nil || !x.content.NeedsSaving() || c.Now().Before(v.notBefore) {
		return
	}
	view := x.replica.log(c)
	if view == nil {
		return // the replica is about to stop
	}
	if x.follow.remember == 0 {
		x.content.IDsFrom = x.content.FirstID(c.Now())
	}
	saving := x.content.Save(index.SaveOptions{Unsure: x.unsure, Epoch: x.epochsToSave(view),
		Tiered: x.replica.leadership.Tier.HasRecords()})
	v.saving = saving
	v.request = c.Offload(saveIndexCost, func() any { return &indexSaved{saving.Run()} })
}

// indexSaved is the result of save.
type indexSaved struct{ err error }

func (x *streamIndex) saved(c stage.Context, m *indexSaved, active bool) (follow bool) {
	v := &x.saver
	if c.Answers() != v.request {
		return false
	}
	if v.saving == nil { // the stream was reset meanwhile, and waits to open its index
		v.request = 0
		return true
	}
	x.content.Saved(v.saving)
	if !active {
		x.content.Unload(0) // a follower reads nothing
	}
	v.request = 0
	v.saving = nil
	if m.err != nil && !errors.Is(m.err, fs.ErrNotExist) {
		c.Log().Warn("stream: the index cannot be saved; the next start reads more of the log", "stream", x.replica.name, "err", m.err)
	}
	if m.err != nil {
		v.notBefore = c.Now().Add(saveIndexPause)
	}
	follow = v.isAwaited
	v.isAwaited = false
	return follow
}
