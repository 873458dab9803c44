package topiccopy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

var (
	errSplitKeys = errors.New("the source's keys follow no single known partitioner, as after adding partitions, " +
		"so a key may be in several of them: --order-by-time lets timestamps decide its order")
	errNoPartitioner = errors.New("the source's keys do not show which partitioner your producers use: " +
		"add --partitioner with " + partitioner.Names)
)

// routing chooses each record's partition in the target. It is a part of the checkpoint.
type routing struct {
	// ByKey is false if records keep their partitions.
	ByKey bool
	// Sources and Targets are the numbers of partitions when the copy began.
	Sources, Targets int32
	// Partitioner is empty while it is not known.
	Partitioner string
	// Fitting names the partitioners that explain the source partition of every key so far. While
	// there is one, no key has been in two partitions. This proof needs no memory for keys.
	Fitting []string
}

func newRouting(o *Options, source, target *topic, sample []*kgo.Record) routing {
	r := routing{ByKey: o.Partitioner != "" || source.partitions != target.partitions, Partitioner: o.Partitioner,
		Sources: source.partitions, Targets: target.partitions, Fitting: slices.Sorted(maps.Keys(partitioner.ByName))}
	if !r.ByKey {
		return r
	}
	for _, record := range sample {
		r.observe(record)
	}
	if len(r.Fitting) == 1 {
		r.Partitioner = cmp.Or(r.Partitioner, r.Fitting[0])
	}
	return r
}

// follow adopts the partitioner of the target's keys. It returns false if they show none, unless
// the source may have the same unknown one, and records keep their partitions.
func (r *routing) follow(targetKeys, sample []*kgo.Record) (isKnown bool) {
	ofTarget, ofSource := partitioner.Fitting(targetKeys, r.Targets), partitioner.Fitting(sample, r.Sources)
	isShared := slices.ContainsFunc(ofSource, func(name string) bool { return slices.Contains(ofTarget, name) })
	switch {
	case len(targetKeys) == 0, !r.ByKey && isShared, slices.Contains(ofTarget, r.Partitioner):
		return true
	case len(ofTarget) == 0:
		return !r.ByKey && len(ofSource) == 0
	}
	r.ByKey = true
	r.Partitioner = ofTarget[0]
	return true
}

func (r *routing) isValid() bool {
	isUnknown := func(name string) bool { return partitioner.ByName[name] == nil }
	return r.Sources > 0 && (r.Partitioner == "" || !isUnknown(r.Partitioner)) &&
		!slices.ContainsFunc(r.Fitting, isUnknown)
}

// resume takes over the routing of earlier runs, unless a key would get a second partition.
func (r *routing) resume(saved routing, chosen string) error {
	switch {
	case saved.ByKey && saved.Targets != r.Targets:
		return fmt.Errorf("the target has grown from %d to %d partitions, which moves keys: copy to a new topic",
			saved.Targets, r.Targets)
	case !saved.ByKey && r.ByKey:
		return errors.New("this copy keeps each record's partition: it needs as many partitions in the target " +
			"as in the source, and no --partitioner")
	case chosen != "" && saved.Partitioner != "" && chosen != saved.Partitioner:
		return fmt.Errorf("this copy began with --partitioner %s: keep it, or copy to a new topic", saved.Partitioner)
	}
	saved.Partitioner = cmp.Or(saved.Partitioner, r.Partitioner)
	*r = saved
	return nil
}

func (r *routing) observe(record *kgo.Record) {
	r.Fitting = slices.DeleteFunc(r.Fitting, func(name string) bool {
		return !partitioner.Explains(name, record, r.Sources)
	})
}

// route returns a record's partition in the target. Records without keys stay in their order too.
func (r *routing) route(record *kgo.Record, allowSplitKeys bool) (int32, error) {
	if !r.ByKey {
		return record.Partition, nil
	}
	r.observe(record)
	switch {
	case record.Key != nil && len(r.Fitting) == 0 && !allowSplitKeys:
		return 0, errSplitKeys
	case record.Key == nil, r.Targets == 1:
		return record.Partition % r.Targets, nil
	case r.Partitioner == "":
		return 0, errNoPartitioner
	}
	return partitioner.ByName[r.Partitioner](record.Key, r.Targets), nil
}
