package plan

import "time"

// Slice collects the work of one job, up to a limit.
type Slice struct {
	Load
	scheduler *Scheduler
	limit     Load
}

// Take adds the bytes of one log, and returns how many of them. Only the first log is cut, since a
// cut costs an operation. ok is false if the slice is full.
func (s *Slice) Take(files int, bytes int64) (taken int64, ok bool) {
	load := s.scheduler.LoadOf(files, bytes)
	if !s.Fits(load) {
		if s.Operations > 0 {
			return 0, false
		}
		unit := s.scheduler.unit
		if most := s.limit.Bytes / unit * unit; bytes > most+unit/2 {
			load = s.scheduler.LoadOf(files, most)
		}
	}
	s.Add(load)
	return load.Bytes, true
}

// Fits reports whether the slice has room for a load.
func (s *Slice) Fits(l Load) bool {
	l.Add(s.Load)
	return l.smallOperations(s.scheduler.unit) <= s.limit.Operations && l.Bytes <= s.limit.Bytes
}

// smallOperations leaves out as many operations as the bytes would fill. A slice limits those by
// its bytes.
func (l Load) smallOperations(unit int64) int { return l.Operations - int(l.Bytes/unit) }

// share is a load in slices.
type share struct{ operations, bytes float64 }

func shareOf(load, limit Load, unit int64) share {
	return share{
		operations: min(1, float64(load.smallOperations(unit))/float64(limit.Operations)),
		bytes:      min(1, float64(load.Bytes)/float64(limit.Bytes)),
	}
}

func (s *share) add(other share) {
	s.operations += other.operations
	s.bytes += other.bytes
}

func (s share) largest() float64 { return max(s.operations, s.bytes) }

// slicer learns the size of a slice from the time that jobs take, as TCP Vegas learns its window.
type slicer struct {
	unit int64
	// operations and bytes are the limits of a slice.
	operations, bytes float64
	// latency follows the quicker ones of the small jobs that had the device to themselves.
	latency time.Duration
	// noise is the time that even the smallest slices have lately taken too long. That has another
	// reason than their size, such as a busy processor.
	noise time.Duration
}

const (
	// queueTime is how long a job should wait in the device.
	queueTime = 6 * time.Millisecond
	// noiseLifetime is in jobs.
	noiseLifetime = 256
	// The bounds of a slice, in operations and in units.
	operationsMin, operationsFirst, operationsMax = 4, 8, 1024
	unitsMin, unitsFirst, unitsMax                = 1, 2, 128
	// shrinkMin and growthMax bound what one job changes. A disk that has saved up unused time is
	// quick for a moment, so slices grow slowly.
	shrinkMin, growthMax = 0.75, 1.1
)

func newSlicer(unit int64) slicer {
	return slicer{unit: unit, operations: operationsFirst, bytes: float64(unitsFirst * unit), latency: time.Millisecond}
}

func (s *slicer) limit(stretch float64) Load {
	return Load{Operations: int(s.operations * stretch), Bytes: int64(s.bytes * stretch)}
}

// target is how long a job should take. It grows with the latency: on a disk that takes 10 ms for
// anything, the smallest slices would be too slow, and would leave most of its budgets unused.
func (s *slicer) target() time.Duration { return queueTime + 2*s.latency + s.noise }

// learn adjusts the limit that was the nearer one while a job ran.
func (s *slicer) learn(j *job, took time.Duration) {
	if j.isAlone && j.load.Bytes > 0 && j.load.Operations <= 2 {
		s.latency = min(max(took, s.latency-s.latency/4), s.latency+s.latency/16+time.Microsecond)
	}
	s.noise -= s.noise / noiseLifetime
	if s.operations == operationsMin && j.queued.operations > j.queued.bytes && j.stretch == 1 && took > s.target() {
		s.noise += min(took-s.target(), s.target())
	}
	if j.queued.largest() < 0.5 { // such a job shows nothing about a full slice
		return
	}
	ratio := j.stretch * float64(s.target()) / float64(max(took, 1))
	factor := min(max((1+ratio)/2, shrinkMin), growthMax)
	if j.queued.operations > j.queued.bytes {
		s.operations = min(max(s.operations*factor, operationsMin), operationsMax)
	} else {
		s.bytes = min(max(s.bytes*factor, float64(unitsMin*s.unit)), float64(unitsMax*s.unit))
	}
}
