package tier

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const (
	// uploaderJobs is how many jobs run at once. Each upload has a whole object in memory.
	uploaderJobs = 3
	// uploadCost is the time that the simulator lets a job take.
	uploadCost = 20 * time.Millisecond
	checkCost  = time.Millisecond
	// uploadPauseMax bounds one pause for the rate, so that a changed rate takes effect soon.
	uploadPauseMax = time.Second
	// builderKeepTime spans the pauses of a busy node. New memory costs a third of an upload's CPU.
	builderKeepTime = 10 * time.Second
)

// Uploader prepares the next tiers of the partitions that this node leads: it writes their objects,
// and finds what retention leaves of them. The partitions commit the results.
type Uploader struct {
	store  logview.Store
	static setting.Values
	// objectBytesMax is what the node's memory allows for one object; 0: there is no limit.
	objectBytesMax int
	// uploads, expiries and checks wait for their turn. A partition asks for one change and one check
	// at a time.
	uploads, expiries, checks []uploaderJob
	running                   int
	// reuploads has the uploads of lost objects that wait or run.
	reuploads map[probeOffset]bool
	// builders are free for the next uploads. They are dropped builderKeepTime after the last.
	builders  []*remote.Builder
	dropTimer stage.Timer
	// debt is the uploaded bytes that the rate had not allowed by debtAt.
	debt   float64
	debtAt time.Time
	paused bool // a resumeUploads is scheduled
}

// uploaderJob is an Upload, an ExpireTier or a CheckObjects.
type uploaderJob struct {
	from    stage.Caller
	request any
}

// uploaderJobDone is the result of a job off the actor.
type uploaderJobDone struct {
	uploader *Uploader
	from     stage.Caller
	answer   any             // a TierPrepared or an ObjectsChecked
	builder  *remote.Builder // nil except after an Upload
	// historyEpoch is the partition's, from before the job.
	historyEpoch int32
	// lost has an offset of each object that the job has found lost.
	lost []*probeOffset
	// reupload is the request if it was for a lost object.
	reupload *message.Upload
}

type (
	resumeUploads struct{}
	dropBuilders  struct{}
)

// NewUploader returns the actor for message.UploaderAt. static is the node's configuration.
func NewUploader(store logview.Store, static setting.Values) *Uploader {
	return &Uploader{store: store, static: static, reuploads: map[probeOffset]bool{}}
}

// LimitMemory keeps the objects of all running uploads within so many bytes, unless their size is
// set. Call it before the actor starts.
func (u *Uploader) LimitMemory(bytes int64) { u.objectBytesMax = int(bytes / uploaderJobs) }

// fitMemory returns an upload whose object fits the memory. The partition asks for the rest later.
// A lost object is written as it was, and a lost range may take the memory of all uploads.
func (u *Uploader) fitMemory(c stage.Context, m *message.Upload) *message.Upload {
	if isReupload(m) {
		whole := *m
		whole.MaxBytes = min(cmp.Or(u.objectBytesMax*uploaderJobs, remote.MaxBytes), remote.MaxBytes)
		return &whole
	}
	if u.objectBytesMax == 0 || m.MaxBytes <= u.objectBytesMax {
		return m
	}
	img := publishedImage(c)
	if img != nil && !img.Layers(c.Self().Node, u.static).FollowsLimit("remote.storage.object.bytes") {
		return m
	}
	smaller := *m
	smaller.MaxBytes = u.objectBytesMax
	return &smaller
}

// Receive implements stage.Actor.
func (u *Uploader) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started, *stage.Stopping:
		return
	case *message.Upload:
		u.queueUpload(c.Caller(), m)
	case *message.ExpireTier:
		u.expiries = append(u.expiries, uploaderJob{c.Caller(), m})
	case *message.CheckObjects:
		u.checks = append(u.checks, uploaderJob{c.Caller(), m})
	case *dropBuilders:
		u.builders = nil
	case *resumeUploads:
		u.paused = false
	case *uploaderJobDone:
		c.Answer(m.from, m.answer)
		if m.uploader == u { // else an earlier instance has begun it
			u.jobDone(c, m)
		}
	default:
		c.Unhandled()
	}
	u.startJobs(c)
}

func (u *Uploader) jobDone(c stage.Context, m *uploaderJobDone) {
	u.running--
	for _, probe := range m.lost {
		c.Send(message.RemoteReaderAt(c.Self().Node), probe)
	}
	prepared, ok := m.answer.(*message.TierPrepared)
	if !ok {
		return
	}
	u.debt += float64(prepared.Bytes)
	if m.reupload != nil {
		u.reuploadDone(c, m.reupload, prepared)
	}
	if m.builder != nil {
		u.builders = append(u.builders, m.builder)
		u.dropTimer.Stop()
		u.dropTimer = c.After(builderKeepTime, &dropBuilders{})
	}
}

// startJobs begins expiries first, because clients wait for DeleteRecords. Checks free disk space,
// so they do not wait for a backlog of uploads.
func (u *Uploader) startJobs(c stage.Context) {
	for u.running < uploaderJobs && len(u.expiries) > 0 {
		u.startExpiry(c, popJob(&u.expiries))
	}
	for u.running < uploaderJobs && len(u.checks) > 0 {
		u.startCheck(c, popJob(&u.checks))
	}
	for u.running < uploaderJobs && len(u.uploads) > 0 && u.rateAllows(c) {
		if job := popJob(&u.uploads); isSuperseded(publishedImage(c), job.request.(*message.Upload)) {
			c.Answer(job.from, &message.TierPrepared{})
		} else {
			u.startUpload(c, job)
		}
	}
}

// isSuperseded reports whether the controller would refuse the result of an upload. After an outage
// of the store, many such uploads may be waiting.
func isSuperseded(img *image.Image, m *message.Upload) bool {
	if img == nil || isReupload(m) {
		return false
	}
	_, p := img.Partition(m.Partition)
	return p == nil || p.LeaderEpoch > m.LeaderEpoch || p.Tier.OrZero().Version > m.View.Bounds().Tier.OrZero().Version
}

func popJob(queue *[]uploaderJob) uploaderJob {
	first := (*queue)[0]
	(*queue)[0] = uploaderJob{}
	*queue = (*queue)[1:]
	return first
}

// rateAllows reports whether earlier uploads are within the rate. If not, it schedules a new try.
func (u *Uploader) rateAllows(c stage.Context) bool {
	img := publishedImage(c)
	if img == nil || u.paused {
		return !u.paused
	}
	rate := float64(img.Layers(c.Self().Node, u.static).Number("remote.log.manager.copy.max.bytes.per.second"))
	u.debt = max(u.debt-rate*max(c.Now().Sub(u.debtAt).Seconds(), 0), 0)
	u.debtAt = c.Now()
	seconds := min(u.debt/rate, uploadPauseMax.Seconds())
	if pause := time.Duration(seconds * float64(time.Second)); pause >= time.Millisecond {
		u.paused = true
		c.After(pause, &resumeUploads{})
	}
	return !u.paused
}

func (u *Uploader) newResult(c stage.Context, job uploaderJob, id message.PartitionID) *uploaderJobDone {
	return &uploaderJobDone{uploader: u, from: job.from, historyEpoch: publishedImage(c).HistoryEpoch(id)}
}

func (u *Uploader) startExpiry(c stage.Context, job uploaderJob) {
	u.running++
	store, m, now := u.store, job.request.(*message.ExpireTier), c.Now()
	done := u.newResult(c, job, job.from.Address.Partition)
	c.Offload(uploadCost, func() any {
		after, err := done.expire(store, m, now)
		done.answer = &message.TierPrepared{Tier: after, Err: err}
		return done
	})
}

func (u *Uploader) startCheck(c stage.Context, job uploaderJob) {
	u.running++
	store, m := u.store, job.request.(*message.CheckObjects)
	done := u.newResult(c, job, m.Partition)
	c.Offload(checkCost, func() any {
		done.answer = done.checkObjects(store, m)
		return done
	})
}

func (u *Uploader) startUpload(c stage.Context, job uploaderJob) {
	u.running++
	done := u.newResult(c, job, job.request.(*message.Upload).Partition)
	done.builder = new(remote.Builder)
	if n := len(u.builders); n > 0 {
		done.builder = u.builders[n-1]
		u.builders = u.builders[:n-1]
	}
	store, m, nonce, now := u.store, u.fitMemory(c, job.request.(*message.Upload)), c.Rand().Uint64(), c.Now()
	c.Offload(uploadCost, func() any {
		if isReupload(m) {
			bytes, err := done.uploadAgain(store, *m, now)
			done.reupload = m
			done.answer = &message.TierPrepared{Bytes: bytes, Err: err}
			return done
		}
		after, err := done.upload(store, m, nonce, now)
		prepared := &message.TierPrepared{Tier: after, Err: err}
		if after != nil {
			prepared.Bytes = int64(done.builder.Len())
		}
		done.answer = prepared
		return done
	})
}
