package content

import (
	"github.com/troupe-broker/troupe/persistence/index"
)

// Schedules and the ends of messages cannot move to files. They are counted, and publishers get no
// new ones beyond a limit. The content itself takes every record of the log, whatever its size.

const (
	// noteBytesMin is what the schedules may always take, and as much the ends of messages.
	noteBytesMin = 256 << 10
	// wordBytes is about the memory of an entry in an index.SequenceSet.
	wordBytes = 40

	// sweptNotesMin is the least number of notes that sweepNotes looks at.
	sweptNotesMin = 1024
	// A sweep is due when one message was removed for so many notes: usually, and without room.
	notesPerRemoval, notesPerRemovalIfFull = 2, 64
)

// noteMemory limits the notes: the schedules and the ages.
type noteMemory struct {
	// allowed is the limit of both together; 0: none.
	allowed int
	// messagesIfKept is how many messages there would be if none had gone since the last sweep.
	messagesIfKept uint64
}

// NoteBytes returns the memory of the schedules and of the ends of messages.
func (c *Content) NoteBytes() int { return c.schedules.bytes + c.ages.bytes() }

func (a *ages) bytes() int { return a.expiring.bytes() + (len(a.lasting)+len(a.markers))*wordBytes }

// LimitNotes sets the limit of NoteBytes, and frees the notes of removed messages.
func (c *Content) LimitNotes(allowed int) {
	c.notes.allowed = allowed
	c.sweepNotes()
}

func (c *Content) isFullOfNotes() bool { return c.notes.allowed > 0 && c.NoteBytes() > c.notes.allowed }

// HasRoomForSchedule reports whether a subject may get a schedule. One that has one always may.
func (c *Content) HasRoomForSchedule(subject string) bool {
	return !c.isFullOfNotes() || c.schedules.bytes < noteBytesMin || c.schedules.bySubject[subject] != nil
}

// HasRoomForTTL reports whether the stream may get another message with a time to live.
func (c *Content) HasRoomForTTL() bool { return !c.isFullOfNotes() || c.ages.bytes() < noteBytesMin }

// sweepNotes forgets the notes of removed messages, once enough removals pay for looking at all.
func (c *Content) sweepNotes() {
	notes, perRemoval := c.countNotes(), notesPerRemoval
	if c.isFullOfNotes() {
		perRemoval = notesPerRemovalIfFull
	} else if notes < sweptNotesMin && c.NoteBytes() < noteBytesMin {
		return
	}
	messages, _ := c.Totals()
	if c.notes.messagesIfKept <= messages+uint64(notes/perRemoval) {
		return
	}
	c.notes.messagesIfKept = messages
	c.expiring.rewrite(func(e *expiry) bool { return c.Has(e.sequence) })
	c.flagged = 0
	c.lasting = c.sweepFlags(c.lasting)
	c.markers = c.sweepFlags(c.markers)
	c.schedules.retain(c.Has)
}

// sweepFlags returns the sequences of a set that have messages, and counts them.
func (c *Content) sweepFlags(all index.SequenceSet) index.SequenceSet {
	kept := index.SequenceSet{}
	for sequence := range all.All() {
		if c.Has(sequence) {
			kept.Add(sequence)
			c.flagged++
		}
	}
	return kept
}

func (c *Content) countNotes() int { return c.expiring.count + c.flagged + len(c.schedules.bySubject) }
