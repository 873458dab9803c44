package maintain

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

const (
	// tinyBytes is the size up to which rewriting a file costs about as much as opening it.
	tinyBytes = 128 << 10
	// inputsMax bounds the files that are merged into one.
	inputsMax = 100
	// rowBytes is the least that a row counts for, which bounds the time for rows that compress
	// well. positionBytes is the memory for a position delete.
	rowBytes, positionBytes = 4, 16
)

// facts is the input of planMerges.
type facts struct {
	live []spec.Entry
	// targets has, for the position deletes that are known, the count of rows in each data file.
	targets map[string]map[string]int64
	// recent has the snapshots whose partitions are probably still written to.
	recent map[int64]bool
	// isOwn is true for the sink's files, and isFailed for those that could not be read lately.
	isOwn, isFailed func(path string) bool
	// targetBytes is the size of a full file, and inputBytesMax that of the largest to rewrite.
	targetBytes, inputBytesMax int64
}

// file is a live file in a plan.
type file struct {
	*spec.Entry
	// size estimates the bytes that remain after a rewrite.
	size int64
	// related has the position deletes of a data file, or the data files of position deletes.
	related []*file
	// deleted counts the deleted rows of a data file.
	deleted int64
	// isPinned marks a file that must stay as it is.
	isPinned bool
}

// job is a change of one partition that leaves its rows as they are.
type job struct {
	// data is written again without its deleted rows.
	data []*file
	// deletes become one file, without the positions in data and in files that are gone.
	deletes []*file
	// dead are delete files that remove nothing after the job.
	dead []*file
	// written is the result.
	written []spec.DataFile
}

func (j *job) removed() []*file { return slices.Concat(j.data, j.deletes, j.dead) }

func (j *job) count() int { return len(j.data) + len(j.deletes) + len(j.dead) }

// planMerges returns at most one job for each partition, the most useful first.
func planMerges(f facts) (jobs []*job) {
	partitions := map[string][]*file{}
	for _, e := range f.relate() {
		key := e.File.PartitionKey()
		partitions[key] = append(partitions[key], e)
	}
	for _, files := range partitions {
		if j := f.planPartition(files); j.count() > 0 {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b *job) int { return b.count() - a.count() })
	return jobs
}

// relate links data files with their deletes, and returns all files, the oldest first. It pins the
// files whose rows it cannot tell exactly.
func (f *facts) relate() []*file {
	files, byPath := make([]*file, len(f.live)), make(map[string]*file, len(f.live))
	for i := range f.live {
		e, path := &f.live[i], f.live[i].File.Path
		files[i] = &file{Entry: e, isPinned: e.File.Format != spec.Parquet || f.isFailed(path)}
		if twin := byPath[path]; twin != nil {
			twin.isPinned = true
			files[i].isPinned = true
		}
		byPath[path] = files[i]
	}
	slices.SortStableFunc(files, func(a, b *file) int { return cmp.Compare(a.SequenceNumber, b.SequenceNumber) })
	for _, deletes := range files {
		targets, isKnown := f.targets[deletes.File.Path]
		if deletes.File.Content != spec.Data && (!isKnown || deletes.isPinned) {
			pinAffected(deletes, files)
			continue
		}
		for path, count := range targets {
			data := byPath[path]
			if data == nil {
				continue
			}
			if !deletes.AppliesTo(data.Entry) || deletes.File.PartitionKey() != data.File.PartitionKey() {
				data.isPinned = true // readers disagree on such deletes
				deletes.isPinned = true
			}
			data.deleted += count
			data.related = append(data.related, deletes)
			deletes.related = append(deletes.related, data)
		}
	}
	return files
}

// pinAffected pins deletes that cannot be applied, together with their data files.
func pinAffected(deletes *file, files []*file) {
	deletes.isPinned = deletes.isPinned || deletes.File.Content == spec.PositionDeletes
	for _, data := range files {
		if (!data.isPinned || !deletes.isPinned) && deletes.AppliesTo(data.Entry) {
			data.isPinned = true
			deletes.isPinned = true
		}
	}
}

func (f *facts) planPartition(files []*file) *job {
	isActive := slices.ContainsFunc(files, func(e *file) bool { return f.recent[e.SnapshotID] })
	files = slices.DeleteFunc(files, func(e *file) bool { return e.isPinned })
	j := &job{data: f.chooseData(files, isActive)}
	var small, wasteful []*file
	for _, e := range files {
		if e.File.Content == spec.Data {
			continue
		}
		e.related = slices.DeleteFunc(e.related, func(data *file) bool { return slices.Contains(j.data, data) })
		for _, data := range e.related {
			e.size += positionBytes * f.targets[e.File.Path][data.File.Path]
		}
		switch waste := positionBytes*e.File.Records - e.size; {
		case len(e.related) == 0:
			j.dead = append(j.dead, e)
		case e.size >= f.targetBytes/2:
		case waste > max(e.size, tinyBytes):
			wasteful = append(wasteful, e)
		default:
			small = append(small, e)
		}
	}
	j.deletes = f.fill(f.chooseSmall(small, isActive), wasteful)
	return j
}

// chooseData leaves the files of other writers alone, unless many of their rows are deleted.
func (f *facts) chooseData(files []*file, isActive bool) []*file {
	var small, wasteful []*file
	for _, e := range files {
		whole := max(e.File.Bytes, min(e.File.Records, f.inputBytesMax)*rowBytes)
		if e.File.Content != spec.Data || whole > f.inputBytesMax {
			continue
		}
		share := min(1, float64(e.deleted)/float64(max(e.File.Records, 1)))
		e.size = int64(float64(whole) * (1 - share))
		switch {
		case share >= 0.2 && whole > tinyBytes, share >= 0.05 && !isActive:
			wasteful = append(wasteful, e)
		case e.size < f.targetBytes/2 && (f.isOwn(e.File.Path) || share >= 0.2):
			small = append(small, e)
		}
	}
	// Large files go first, or a steady flow of small ones would leave no room for them.
	chosen := f.fill(nil, wasteful)
	if tier := f.chooseSmall(small, isActive); sizeOf(chosen)+sizeOf(tier) <= f.targetBytes {
		chosen = f.fill(chosen, tier)
	}
	return chosen
}

// fill adds files until one does not fit. The first always does.
func (f *facts) fill(chosen, more []*file) []*file {
	size, input := sizeOf(chosen), int64(0)
	for _, e := range more {
		size += e.size
		input += e.File.Bytes
		if len(chosen) > 0 && (size > f.targetBytes || input > f.inputBytesMax || len(chosen) >= inputsMax) {
			break
		}
		chosen = append(chosen, e)
	}
	return chosen
}

// chooseSmall returns files that are worth merging. Each of them is tiny or grows by a factor, so
// the rewrites of a row are logarithmic in the size of a full file.
func (f *facts) chooseSmall(small []*file, isActive bool) []*file {
	countMin, growth := 2, 1.25
	if isActive {
		countMin, growth = 4, 2.5
	}
	chosen := f.fill(nil, small)
	if len(chosen) < len(small) && sizeOf(chosen) > f.targetBytes/2 { // the result is no longer small
		return chosen
	}
	for len(chosen) >= countMin {
		largest := slices.MaxFunc(chosen, func(a, b *file) int { return cmp.Compare(a.size, b.size) })
		if largest.size <= tinyBytes || float64(sizeOf(chosen)) >= growth*float64(largest.size) {
			return chosen
		}
		chosen = slices.DeleteFunc(chosen, func(e *file) bool { return e == largest })
	}
	return nil
}

func sizeOf(files []*file) (size int64) {
	for _, e := range files {
		size += e.size
	}
	return size
}

// stillValid returns the jobs that other commits have not touched. They were planned on before.
func stillValid(jobs []*job, before, after []spec.Entry) []*job {
	changes := map[string]int{}
	for i := range before {
		changes[before[i].File.Path]--
	}
	var added []*spec.Entry
	for i := range after {
		changes[after[i].File.Path]++
		if changes[after[i].File.Path] > 0 && after[i].File.Content != spec.Data {
			added = append(added, &after[i])
		}
	}
	isChanged := func(e *file) bool { return changes[e.File.Path] != 0 }
	hasOtherRows := func(data *file) bool {
		return slices.ContainsFunc(data.related, isChanged) ||
			slices.ContainsFunc(added, func(deletes *spec.Entry) bool { return deletes.AppliesTo(data.Entry) })
	}
	return slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		return slices.ContainsFunc(j.removed(), isChanged) || slices.ContainsFunc(j.data, hasOtherRows)
	})
}
