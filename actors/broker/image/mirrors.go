package image

import (
	"fmt"
	"iter"

	"github.com/troupe-broker/troupe/actors/message"
)

// Mirror is a mirror with its last cut. It never changes once an image contains it.
type Mirror struct {
	message.Mirror
	Cut message.MirrorCut
}

// Mirror returns the mirror with this name, nil if there is none. No image has no mirrors, either.
func (i *Image) Mirror(name string) *Mirror {
	if i == nil {
		return nil
	}
	m, _ := i.mirrors.Get(name)
	return m
}

// Mirrors returns all mirrors, ordered by name.
func (i *Image) Mirrors() iter.Seq[*Mirror] {
	return func(yield func(*Mirror) bool) {
		i.mirrors.Ascend("", func(_ string, m *Mirror) bool { return yield(m) })
	}
}

// TopicsOfMirror returns the topics that a mirror copies or has promoted, ordered by name.
func (i *Image) TopicsOfMirror(name string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for t := range i.Topics() {
			if t.Mirror != nil && t.Mirror.Mirror == name && !yield(t) {
				return
			}
		}
	}
}

// IsMirrored reports whether only a mirror may write to the topic.
func (t *Topic) IsMirrored() bool { return t.Mirror != nil && !t.Mirror.Promoted }

// IsLimited reports whether readers see the partition only up to the cut of its mirror.
func (p *Partition) IsLimited() bool { return p.Mirror != nil && p.Mirror.Limited }

func (d *Draft) setMirror(r *message.MirrorRecord) {
	unshare(&d.image.mirrors, &d.copied.mirrors)
	if r.Gone {
		d.image.mirrors.Delete(r.Name)
		return
	}
	next := &Mirror{Mirror: r.Mirror}
	if before := d.image.Mirror(r.Name); before != nil {
		next.Cut = before.Cut
	}
	d.image.mirrors.Set(r.Name, next)
}

func (d *Draft) setMirrorCut(r *message.MirrorCutRecord) error {
	before := d.image.Mirror(r.Mirror)
	if before == nil {
		return fmt.Errorf("there is no mirror %q", r.Mirror)
	}
	unshare(&d.image.mirrors, &d.copied.mirrors)
	d.image.mirrors.Set(r.Mirror, &Mirror{before.Mirror, r.Cut})
	return nil
}

func (d *Draft) setMirroredTopic(r *message.MirroredTopicRecord) error {
	t, err := d.topic(r.Topic)
	if err != nil {
		return err
	}
	t.Mirror = nil
	if !r.Gone {
		t.Mirror = new(r.MirroredTopic)
	}
	return nil
}

func (d *Draft) setMirroredPartition(r *message.MirroredPartitionRecord) error {
	p, err := d.partition(r.Partition)
	if err == nil {
		p.Mirror = new(r.MirroredPartition)
	}
	return err
}

func (i *Image) mirrorRecords(to []message.MetadataRecord) []message.MetadataRecord {
	for m := range i.Mirrors() {
		to = append(to, &message.MirrorRecord{Mirror: m.Mirror}, &message.MirrorCutRecord{Mirror: m.Name, Cut: m.Cut})
	}
	for _, m := range i.formerMirrors {
		to = append(to, &message.FormerMirrorRecord{FormerMirror: m})
	}
	return to
}
