package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const verifyWorkers = 4

// Verified is the result of reading a whole backup.
type Verified struct {
	ID      string `json:"id"`
	Objects int    `json:"objects"`
	Bytes   int64  `json:"bytes"`
	// Damage is empty if the backup is whole.
	Damage []Damage `json:"damage"`
	// IsMarked is set unless the store has refused the mark of a damaged object.
	IsMarked bool `json:"-"`
}

// Damage is a part of a backup that cannot be read.
type Damage struct {
	// Topic is empty for the pin.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	// First and Last are the offsets that cannot be read.
	First  int64  `json:"first_offset"`
	Last   int64  `json:"last_offset"`
	Object string `json:"object,omitempty"`
	Why    string `json:"why"`
}

// verifiedObject is an object that is to be read, or a range that has none.
type verifiedObject struct {
	topic     string
	partition int32
	entry     remote.Entry
	err       error
}

// Verify checks every byte of a backup. progress gets the bytes so far and those of all objects,
// about once a second. An error is one of the store, not of the backup.
//
// It marks damaged objects if it may write to the store, so that the next backup replaces them.
func Verify(ctx context.Context, store logview.Store, c *backup.Catalog, progress func(done, all int64)) (Verified, error) {
	patient := newRetrying(ctx, store, defaultPatience)
	objects, err := objectsOf(ctx, patient, c.Topics)
	if err != nil {
		return Verified{}, err
	}
	v, err := verifyObjects(ctx, patient, c, objects, progress)
	if err != nil {
		return Verified{}, err
	}
	v.IsMarked = markDamaged(store, v.Damage) == nil
	err = v.checkPin(patient, c)
	return v, err
}

// verifyObjects reads some objects of a backup.
func verifyObjects(ctx context.Context, store logview.Store, c *backup.Catalog, objects []verifiedObject,
	progress func(done, all int64)) (Verified, error) {
	v := Verified{ID: c.ID, Damage: append([]Damage{}, lostRecords(c)...)}
	var mu sync.Mutex
	all, reported := summarize(c).Bytes, time.Now()
	var rooms [verifyWorkers][]byte
	err := inParallel(ctx, len(objects), verifyWorkers, func(_ context.Context, worker, i int) error {
		o := &objects[i]
		if o.err != nil {
			return nil
		}
		rooms[worker], _, o.err = remote.ReadObject(store, o.entry, rooms[worker])
		if o.err != nil && !remote.IsDamaged(o.err) {
			return o.err
		}
		mu.Lock()
		defer mu.Unlock()
		v.Objects++
		v.Bytes += o.entry.Bytes
		if time.Since(reported) >= time.Second {
			reported = time.Now()
			progress(v.Bytes, all)
		}
		return nil
	})
	if err != nil {
		return Verified{}, err
	}
	for _, o := range objects {
		if d, ok := o.damage(); ok {
			v.Damage = append(v.Damage, d)
		}
	}
	return v, nil
}

// overtakenWarning follows a partition's name in a backup of 0.3.0, which accepted that loss.
const overtakenWarning = " lacks records that the cluster deleted right after the cut"

// lostRecords returns the partitions whose copy begins later than their log did at the cut.
func lostRecords(c *backup.Catalog) (all []Damage) {
	for _, warning := range c.Warnings {
		partition, is := strings.CutSuffix(warning, overtakenWarning)
		name, number, _ := strings.Cut(partition, "/")
		index, err := strconv.ParseUint(number, 10, 31)
		if t := c.Topic(name); is && err == nil && t != nil && int(index) < len(t.Partitions) {
			all = append(all, Damage{Topic: name, Partition: int32(index), Last: t.Partitions[index].Tier.Start - 1,
				Why: "the cluster still had some of these records at the cut, and deleted them before they were copied"})
		}
	}
	return all
}

// missingObjects returns a warning for each partition that lacks an object. It reads no records.
func missingObjects(ctx context.Context, store logview.Store, topics []backup.Topic) (warnings []string, err error) {
	objects, err := objectsOf(ctx, store, topics)
	if err != nil || len(objects) == 0 {
		return nil, err
	}
	sizes, err := remote.ObjectSizes(ctx, store)
	if err != nil {
		return nil, err
	}
	var last Damage
	for _, o := range objects {
		if o.err == nil {
			o.err = o.entry.CheckSize(sizes[o.entry.Section.Object])
		}
		if d, ok := o.damage(); ok && (d.Topic != last.Topic || d.Partition != last.Partition) {
			last = d
			warnings = append(warnings, fmt.Sprintf("%s; 'troupe backup verify' lists all that cannot be read", d))
		}
	}
	return warnings, nil
}

func (o verifiedObject) damage() (Damage, bool) {
	d, ok := errors.AsType[*remote.Damaged](o.err)
	if !ok {
		return Damage{}, false
	}
	return Damage{o.topic, o.partition, d.First, d.Next - 1, d.Object, d.Err.Error()}, true
}

// objectsOf reads the manifests of topics.
func objectsOf(ctx context.Context, store logview.Store, topics []backup.Topic) ([]verifiedObject, error) {
	byTopic := make([][]verifiedObject, len(topics))
	err := inParallel(ctx, len(topics), verifyWorkers, func(ctx context.Context, _, i int) error {
		for index, p := range topics[i].Partitions {
			add := func(e remote.Entry, err error) {
				byTopic[i] = append(byTopic[i], verifiedObject{topics[i].Name, int32(index), e, err})
			}
			next := p.Tier.Start
			err := remote.Walk(store, &p.Tier, func(e remote.Entry) error {
				if e.Base > next {
					add(remote.Entry{}, &remote.Damaged{First: next, Next: e.Base, Err: remote.ErrHole})
				}
				next = e.Next
				add(e, nil)
				return ctx.Err()
			})
			if remote.IsDamaged(err) {
				add(remote.Entry{}, err)
			} else if err != nil {
				return err
			}
		}
		return nil
	})
	return slices.Concat(byTopic...), err
}

// checkPin adds damage if the pin does not keep the backup's objects from being deleted.
func (v *Verified) checkPin(store logview.Store, c *backup.Catalog) error {
	name := remote.PinPrefix + c.ID
	o, err := store.Stat(name)
	if err == nil {
		_, err = remote.ReadPin(store, logview.Object{Name: name, Size: o.Size})
	}
	for _, cause := range []error{logview.ErrNoObject, remote.ErrChecksum, remote.ErrMalformed, remote.ErrFormat} {
		if errors.Is(err, cause) {
			v.Damage = append(v.Damage, Damage{Object: name, Why: cause.Error()})
			return nil
		}
	}
	return err
}

func (d Damage) String() string {
	if d.Topic == "" {
		return fmt.Sprintf("%s: %s", d.Object, d.Why)
	}
	where := fmt.Sprintf("%s/%d, offsets %d to %d", d.Topic, d.Partition, d.First, d.Last)
	if d.Object == "" {
		return where + ": " + d.Why
	}
	return fmt.Sprintf("%s: %s: %s", where, d.Object, d.Why)
}
