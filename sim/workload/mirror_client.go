package workload

import (
	"fmt"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/sim/check"
)

// mirrorClient is a NATS client with three streams. It publishes to the first. The second is its
// mirror. The third has it as a source and room for few messages, which the client deletes as it
// reads them. Both must have each message once and in order.
type mirrorClient struct {
	natsClient

	created bool
	// sent counts the messages, and stored has the acknowledged ones by sequence.
	sent   int
	stored map[uint64]string
	// mirrored and sourced are the messages that were read from each copy, in order.
	mirrored, sourced []string
	done              bool
}

const (
	originStream  = "ORIGIN"
	mirrorStream  = "MIRROR"
	sourcedStream = "SOURCED"
	// mirrorMessages is how many messages are published at most, and sourcedRoom the limit of the
	// third stream.
	mirrorMessages = 100
	sourcedRoom    = 8
	mirrorPause    = 30 * time.Millisecond
)

// Start is part of Client. The copies exist first, since a stream with interest retention keeps
// messages only for those that do.
func (m *mirrorClient) Start() {
	m.stored = map[uint64]string{}
	from := map[string]any{"name": originStream}
	origin := map[string]any{"name": originStream, "retention": "limits"}
	if m.spec.Queue {
		origin["retention"] = "interest"
	}
	m.createStream(map[string]any{"name": mirrorStream, "mirror": from}, func() {
		m.createStream(map[string]any{"name": sourcedStream, "sources": []any{from}, "discard": "new", "max_msgs": sourcedRoom}, func() {
			m.createStream(origin, func() {
				m.created = true
				m.publishNext()
				m.read(mirrorStream, &m.mirrored)
				m.read(sourcedStream, &m.sourced)
			})
		})
	})
}

func (m *mirrorClient) publishNext() {
	if m.healing || m.stopped || m.sent == mirrorMessages {
		return
	}
	m.sent++
	m.publish(strconv.Itoa(m.sent))
	m.world.After(m.pace(), m.publishNext)
}

// publish publishes a message until it is acknowledged.
func (m *mirrorClient) publish(value string) {
	m.ask(originStream, "Nats-Msg-Id: "+value, value, func(a answer, ok bool) {
		if !ok {
			m.world.After(m.pace(), func() { m.publish(value) })
			return
		}
		m.stored[a.Sequence] = value
	})
}

// read reads the next message of a copy, again and again.
func (m *mirrorClient) read(stream string, got *[]string) {
	if m.done || m.stopped {
		return
	}
	sequence := len(*got) + 1
	m.ask("$JS.API.STREAM.MSG.GET."+stream, "", map[string]any{"seq": sequence}, func(a answer, ok bool) {
		if !ok {
			m.world.After(mirrorPause, func() { m.read(stream, got) })
			return
		}
		*got = append(*got, string(a.Message.Data))
		m.compare(stream, *got, sequence-1)
		if stream == sourcedStream {
			m.purge(sequence+1, func() { m.read(stream, got) })
			return
		}
		m.read(stream, got)
	})
}

// purge removes the third stream's messages before a sequence.
func (m *mirrorClient) purge(before int, then func()) {
	m.ask("$JS.API.STREAM.PURGE."+sourcedStream, "", map[string]any{"seq": before}, func(_ answer, ok bool) {
		if !ok {
			m.world.After(mirrorPause, func() { m.purge(before, then) })
			return
		}
		then()
	})
}

// compare checks a copy's messages from an index on, as far as their originals are acknowledged.
func (m *mirrorClient) compare(stream string, got []string, from int) {
	for i := from; i < len(got); i++ {
		if want, known := m.stored[uint64(i)+1]; known && got[i] != want || i >= m.sent {
			m.history.Fail(check.CopiedOnce, "%s has %q at sequence %d, where %s has %q.", stream, got[i], i+1, originStream, want)
			return
		}
	}
}

// Heal is part of Client.
func (m *mirrorClient) Heal() {
	m.healing = true
	if !m.created || len(m.stored) < m.sent || min(len(m.mirrored), len(m.sourced)) < m.sent {
		if !m.stopped {
			m.world.After(mirrorPause, m.Heal)
		}
		return
	}
	m.compare(mirrorStream, m.mirrored, 0)
	m.compare(sourcedStream, m.sourced, 0)
	m.done = true
}

// Waiting is part of Client.
func (m *mirrorClient) Waiting() string {
	if m.done {
		return ""
	}
	return fmt.Sprintf("%s has sent %d messages: %d are acknowledged, %d in %s and %d in %s", m.spec.Name, m.sent, len(m.stored), len(m.mirrored), mirrorStream, len(m.sourced), sourcedStream)
}
