package jetstream

import (
	"math"

	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/index"
)

// idFilterBytesMin is what the IDs in a stream's files may always take: about 150,000 of them.
const idFilterBytesMin = 256 << 10

// indexMemory is an index's part of the node's memory. It outlives a failure of the actor, or its
// bytes would stay counted.
type indexMemory struct {
	pool *shares.Pool
	held *shares.Holding
	// subjectBytesMax and followsLimit are Options.SubjectBytes and Options.SubjectsFollowLimit.
	subjectBytesMax int
	followsLimit    bool
	// noteBytes is what schedules and the ends of messages take.
	noteBytes int
}

func newIndexMemory(o *Options) *indexMemory {
	return &indexMemory{pool: o.Memory, held: o.Memory.NewHolding(), subjectBytesMax: o.SubjectBytes,
		followsLimit: o.SubjectsFollowLimit}
}

// share returns the stream's part of the pool.
func (m *indexMemory) share() int { return int(min(m.held.Allowed(), math.MaxInt/4)) }

// allowed returns the limit of what can move to files. That gives way to the notes, down to half.
func (m *indexMemory) allowed() int {
	share := m.share()
	return max(share-m.noteBytes, share/2)
}

// subjectBytes returns the size from which the subjects are written to a file.
func (m *indexMemory) subjectBytes() int {
	if m.followsLimit {
		return min(m.subjectBytesMax, index.TableBytes(m.allowed()))
	}
	return m.subjectBytesMax
}

// reserveForOpen counts the subjects that are about to be read. Without that, all streams of a
// starting node would find the share empty.
func (x *streamIndex) reserveForOpen(files index.Files) {
	x.memory.held.Set(x.replica.leadership.TopicName, int64(min(files.SubjectBytes, x.memory.allowed())))
}

// fitMemory keeps the index within its allowance. It runs after each message, and an idle stream
// gets one in every watchTimeout, so that one gives memory back too.
func (x *streamIndex) fitMemory(c stage.Context) {
	if x.content == nil {
		return
	}
	m := x.memory
	x.content.ForgetIDs(c.Now())
	x.content.LimitNotes(m.share())
	m.noteBytes = x.content.NoteBytes()
	x.content.Fit(m.allowed(), m.subjectBytes())
	bytes := x.content.MovableBytes(m.followsLimit) + x.content.IDFilterBytes() + m.noteBytes
	m.held.Set(x.replica.leadership.TopicName, int64(bytes))
}

// awaitsFiles reports whether the index takes no records until the running save has made room. The
// stream then continues to follow the log.
func (x *streamIndex) awaitsFiles() bool {
	m := x.memory
	if x.saver.saving == nil || x.content.MovableBytes(m.followsLimit) <= m.allowed() {
		return false
	}
	x.saver.isAwaited = true
	return true
}

// isFullOfIDs reports whether new message IDs have to be refused until older ones expire.
func (x *streamIndex) isFullOfIDs() bool {
	return x.content != nil && x.content.IDFilterBytes() > max(x.memory.share(), idFilterBytesMin)
}
