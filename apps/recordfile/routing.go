package recordfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

const (
	// usualPartitioner places keys unless a file shows another one.
	usualPartitioner = "murmur2"
	// sourcePartitionsMax limits the sizes of a source that are tried, beside that of the target.
	sourcePartitionsMax = 256
	// evidenceBits is how unlikely a fit by chance must be: once in a million.
	evidenceBits = 20
)

// Target is the topic of an import.
type Target struct {
	Name string
	// Partitions is 0 if the topic does not exist yet.
	Partitions  int32
	IsCompacted bool
	// Keys has some of its newest records with keys.
	Keys []*kgo.Record
}

// sampleTimeout limits the wait for a target's keys.
const sampleTimeout = 30 * time.Second

// ReadTarget sets the Keys of the target, unless the flags choose the partitions.
func (im *Import) ReadTarget(ctx context.Context, kafka *kgo.Client) (err error) {
	if im.isChosenByFlags() || im.Target.Partitions <= 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	im.Target.Keys, err = logscan.NewestKeys(ctx, kafka, im.Target.Name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		im.Note("without READ on " + im.Target.Name + " it is unknown where its keys are: --partitioner places them")
	} else if err != nil {
		return fmt.Errorf("the keys of %s cannot be read, so choose a --partitioner: %w", im.Target.Name, err)
	}
	return nil
}

// layout is a way in which the source's producers may have placed keys.
type layout struct {
	partitioner string
	partitions  int32
}

// routing places keys as the target's producers do, or else those of the source, like a copy. A
// file does not show how many partitions its source has, so each number is tried with each
// partitioner.
//
// A few keys fit some layout by chance. They count only if the file names no other topic than the
// target. It is most likely a repair then, and a key that moved would have two values for ever.
type routing struct {
	target Target
	// fitting has the layouts that explain every key so far. While there is one, no key has come from
	// two partitions. This proof needs no memory for keys.
	fitting []layout
	// partitioner is set by choose. keepsLayout is set if the source seems to have the target's size.
	partitioner string
	keepsLayout bool
	// followsTarget is set if the target's keys have overruled the file, and isGuess if they follow no
	// known partitioner, and the file is no export of the target either.
	followsTarget, isGuess bool
}

func newRouting(target Target) *routing {
	r := &routing{target: target}
	for _, name := range []string{usualPartitioner, "crc32", "fnv1a"} {
		for count := int32(1); count <= sourcePartitionsMax; count++ {
			r.fitting = append(r.fitting, layout{name, count})
		}
		if target.Partitions > sourcePartitionsMax {
			r.fitting = append(r.fitting, layout{name, target.Partitions})
		}
	}
	return r
}

func (r *routing) observe(record *kgo.Record) {
	if record.Partition >= 0 && record.Key != nil {
		r.fitting = slices.DeleteFunc(r.fitting, func(l layout) bool {
			return !partitioner.Explains(l.partitioner, record, l.partitions)
		})
	}
}

// choose sets the partitioner from the first records.
func (r *routing) choose(sample []*kgo.Record) {
	keys, isOwn := map[string]bool{}, true
	for _, record := range sample {
		r.observe(record)
		if record.Partition >= 0 && len(record.Key) > 0 {
			keys[string(record.Key)] = true
		}
		isOwn = isOwn && cmp.Or(record.Topic, r.target.Name) == r.target.Name
	}
	isOwn = isOwn && len(sample) > 0 && (len(keys) > 0 || sample[0].Topic != "")
	isProven := func(l layout) bool { return float64(len(keys))*math.Log2(float64(l.partitions)) >= evidenceBits }
	r.partitioner = usualPartitioner
	if i := slices.IndexFunc(r.fitting, func(l layout) bool {
		return l.partitions == r.target.Partitions && (isOwn || isProven(l))
	}); i >= 0 {
		r.partitioner = r.fitting[i].partitioner
		r.keepsLayout = true
	} else if i := slices.IndexFunc(r.fitting, isProven); i >= 0 {
		r.partitioner = r.fitting[i].partitioner
	}
	switch ofTarget := partitioner.Fitting(r.target.Keys, r.target.Partitions); {
	case len(ofTarget) == 0:
		r.isGuess = !isOwn || !r.keepsLayout
	case !slices.Contains(ofTarget, r.partitioner):
		r.partitioner = ofTarget[0]
		r.followsTarget = true
	}
}

// doubt returns why a record's key may not go where its other records are; empty if it does.
func (r *routing) doubt(record *kgo.Record) string {
	switch {
	case r.moves(record):
		return r.explainMove(record)
	case r.isGuess && record.Key != nil:
		return fmt.Sprintf("the keys in %s follow no single known partitioner, so a key may get a second partition: "+
			"--partitioner places keys with %s, and --keep-partitions uses the file's numbers",
			r.target.Name, partitioner.Names)
	}
	return ""
}

// keeps reports whether a record goes to the partition that it names, and not to that of its key.
func (r *routing) keeps(record *kgo.Record) bool {
	exists := 0 <= record.Partition && record.Partition < r.target.Partitions
	return r.keepsLayout && exists && partitioner.Spreads(r.partitioner, record.Key)
}

// moves reports whether a key leaves its partition, although nothing shows that its producers would
// put it there.
func (r *routing) moves(record *kgo.Record) bool {
	if record.Partition < 0 || record.Key == nil || r.target.Partitions <= 1 {
		return false
	}
	isExplained := slices.ContainsFunc(r.fitting, func(l layout) bool {
		return l.partitioner == r.partitioner || l.partitions == 1
	})
	return !isExplained && !partitioner.Explains(r.partitioner, record, r.target.Partitions)
}

func (r *routing) explainMove(record *kgo.Record) string {
	cause := "the file's partitions show no single partitioner"
	if r.followsTarget {
		cause = "the keys in " + r.target.Name + " follow " + r.partitioner
	}
	return fmt.Sprintf("%s, so the key %.60q would leave partition %d: "+
		"--keep-partitions keeps it there, and --partitioner places keys with %s",
		cause, record.Key, record.Partition, partitioner.Names)
}
