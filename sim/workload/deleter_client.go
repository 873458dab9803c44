package workload

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/sim/check"
)

// deleterClient is a NATS client whose stream has limits. It publishes and deletes one message at a
// time, so it knows which ones the stream must have. At the end it reads all of them.
type deleterClient struct {
	natsClient

	published uint64
	// kept are the messages that the stream has, from the oldest on.
	kept []keptMessage
	done bool
}

type keptMessage struct {
	sequence uint64
	key      int
}

func (m keptMessage) value() string { return strconv.FormatUint(m.sequence, 10) }

// The stream has deleterKeys subjects, and keeps deleterHistory messages of each and
// deleterMessages in all.
const (
	deleterKeys     = 4
	deleterHistory  = 3
	deleterMessages = 8
)

func (d *deleterClient) stream() string { return "D-" + d.spec.Name }

// Start is part of Client.
func (d *deleterClient) Start() {
	d.createStream(map[string]any{"name": d.stream(), "subjects": []string{d.stream() + ".*"},
		"max_msgs_per_subject": deleterHistory, "max_msgs": deleterMessages}, d.next)
}

// next begins the next operation after a pause.
func (d *deleterClient) next() {
	d.world.After(d.pace(), func() {
		switch n := d.chance.IntN(8); {
		case d.healing:
			d.compare(func() { d.readFrom(0) })
		case n < 2:
			d.compare(d.next)
		case n < 4 && len(d.kept) > 1: // the first message stays, and with it the log start
			d.delete(d.kept[1+d.chance.IntN(len(d.kept)-1)].sequence)
		default:
			d.published++
			// Low keys are more frequent.
			d.publish(keptMessage{sequence: d.published, key: d.chance.IntN(1 + d.chance.IntN(deleterKeys))})
		}
	})
}

// publish publishes a message until it is stored. It expects the one before as the last, which
// keeps it from being stored twice. A message id would keep compaction away from it.
func (d *deleterClient) publish(m keptMessage) {
	d.ask(fmt.Sprint(d.stream(), ".", m.key), fmt.Sprint("Nats-Expected-Last-Sequence: ", m.sequence-1), m.value(), func(a answer, ok bool) {
		if !ok && (a.Error == nil || a.Error.Description != "wrong last sequence: "+m.value()) {
			d.world.After(d.pace(), func() { d.publish(m) })
			return
		}
		d.kept = append(d.kept, m)
		same := slices.DeleteFunc(slices.Clone(d.kept), func(k keptMessage) bool { return k.key != m.key })
		if len(same) > deleterHistory {
			d.forget(same[0].sequence)
		}
		d.kept = d.kept[max(0, len(d.kept)-deleterMessages):]
		d.next()
	})
}

func (d *deleterClient) forget(sequence uint64) {
	d.kept = slices.DeleteFunc(d.kept, func(k keptMessage) bool { return k.sequence == sequence })
}

// sequenceNotFound is JetStream's code for the deletion of a message that is gone.
const sequenceNotFound = 10043

// delete asks for the deletion of a message until it is gone.
func (d *deleterClient) delete(sequence uint64) {
	d.ask("$JS.API.STREAM.MSG.DELETE."+d.stream(), "", map[string]any{"seq": sequence}, func(a answer, ok bool) {
		if !ok && (a.Error == nil || a.Error.ErrCode != sequenceNotFound) {
			d.world.After(d.pace(), func() { d.delete(sequence) })
			return
		}
		d.forget(sequence)
		d.next()
	})
}

// compare checks which sequences the stream has.
func (d *deleterClient) compare(then func()) {
	d.ask("$JS.API.STREAM.INFO."+d.stream(), "", map[string]any{"deleted_details": true}, func(a answer, ok bool) {
		if !ok {
			d.world.After(d.pace(), func() { d.compare(then) })
			return
		}
		var got, want []uint64
		for sequence := max(a.State.First, 1); sequence <= a.State.Last; sequence++ {
			if !slices.Contains(a.State.Deleted, sequence) {
				got = append(got, sequence)
			}
		}
		for _, m := range d.kept {
			want = append(want, m.sequence)
		}
		if !slices.Equal(got, want) {
			d.history.Fail(check.StreamHasItsMessages, "%s has the messages %v instead of %v.", d.stream(), got, want)
			return
		}
		then()
	})
}

// messageNotFound is JetStream's code for a request for a message that is gone.
const messageNotFound = 10037

// readFrom reads the kept messages from one on.
func (d *deleterClient) readFrom(i int) {
	d.done = i == len(d.kept)
	if d.done {
		return
	}
	m := d.kept[i]
	d.ask("$JS.API.STREAM.MSG.GET."+d.stream(), "", map[string]any{"seq": m.sequence}, func(a answer, ok bool) {
		switch {
		case !ok && (a.Error == nil || a.Error.ErrCode != messageNotFound):
			d.world.After(d.pace(), func() { d.readFrom(i) })
		case string(a.Message.Data) != m.value():
			d.history.Fail(check.StreamHasItsMessages, "Message %d of %s is %q instead of %q.", m.sequence, d.stream(), a.Message.Data, m.value())
		default:
			d.readFrom(i + 1)
		}
	})
}

// Heal is part of Client.
func (d *deleterClient) Heal() { d.healing = true }

// Waiting is part of Client.
func (d *deleterClient) Waiting() string {
	if d.done {
		return ""
	}
	return fmt.Sprintf("%s has not read its messages after it published %d", d.spec.Name, d.published)
}
