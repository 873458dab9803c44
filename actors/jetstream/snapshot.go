package jetstream

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/backup"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// snapshot is a backup that a client is getting. It gets chunks as long as it acknowledges them.
type snapshot struct {
	id, to string
	writer *backup.Writer
	// next and last are the sequences that are still to be written.
	next, last uint64
	// ready is what can be sent, and complete is set once that is everything.
	ready    []byte
	complete bool
	// reading is a read that is under way; 0: none.
	reading stage.RequestID
	chunk   int
	// slots are how many chunks may be sent now, and sent how many were.
	slots, sent int
	started     time.Time
	// awaited is set while the client has not subscribed to the subject: some do so once they have
	// the response.
	awaited bool
	// due is when the client is given up.
	due time.Time
}

// transfers are the backups that clients get, and the one that they restore.
type transfers struct {
	snapshots []*snapshot
	restore   *restore
	timer     bool
}

// The sizes of nats-server, and its time for an acknowledgement.
const (
	chunkDefault    = 128 << 10
	chunkLeast      = 1 << 10
	chunkMost       = 1 << 20
	windowDefault   = 8 << 20
	windowMost      = 32 << 20
	transferTimeout = 5 * time.Second
	subscribeWait   = 2 * time.Second
)

// consumerBackup is a consumer in a backup.
type consumerBackup struct {
	Config *server.ConsumerConfig `json:"config"`
	State  *server.ConsumerState  `json:"state"`
}

// startSnapshot begins to send a backup of the stream.
func (s *Stream) startSnapshot(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiStreamSnapshotResponseType
	var ask server.JSApiStreamSnapshotRequest
	err := q.decode(&ask)
	switch {
	case err != nil:
	case len(q.data) == 0:
		err = server.NewJSBadRequestError()
	case !subject.Literal(ask.DeliverSubject):
		err = server.NewJSSnapshotDeliverSubjectInvalidError()
	case s.leadership.Partitions > 1:
		err = server.NewJSStreamSnapshotError(fmt.Errorf("%s is one of %d partitions of the topic %s, and a restore makes a topic with one: "+
			"copy the topic with a Kafka client, or back up the data directory", s.name, s.leadership.Partitions, s.leadership.TopicName))
	}
	if err != nil {
		q.respond(c, failed(responseType, err))
		return
	}
	state := s.streamInfo(c).State
	n := &snapshot{id: randomName(c, 22), to: ask.DeliverSubject, writer: backup.NewWriter(), next: max(state.FirstSeq, 1), last: state.LastSeq, started: c.Now()}
	n.chunk = min(max(orDefault(ask.ChunkSize, chunkDefault), chunkLeast), chunkMost)
	n.slots = max(min(max(orDefault(ask.WindowSize, windowDefault), chunkLeast), windowMost), n.chunk) / n.chunk
	n.due = c.Now().Add(transferTimeout)
	n.awaited = true
	if problem := s.beginBackup(c, n, state, !ask.NoConsumers); problem != nil {
		q.respond(c, failed(responseType, server.NewJSStreamSnapshotError(problem)))
		return
	}
	q.respond(c, &server.JSApiStreamSnapshotResponse{ApiResponse: server.ApiResponse{Type: responseType}, Config: &s.definition.Stream, State: &state})
	advise(c, server.JSAdvisoryStreamSnapshotCreatePre+"."+s.name, server.JSSnapshotCreatedAdvisoryType, func(e server.TypedEvent) any {
		return server.JSSnapshotCreateAdvisory{TypedEvent: e, Stream: s.name, State: state}
	})
	s.transfers.snapshots = append(s.transfers.snapshots, n)
	s.awaitClient(c, n)
	s.watchTransfers(c)
}

// awaitClient begins to send a backup once a reader has subscribed to exactly its subject. After a
// while it does so in any case.
func (s *Stream) awaitClient(c stage.Context, n *snapshot) {
	to := message.NATSDelivery{Stream: s.name, Subject: n.to, Exact: true, Backup: true}
	if n.awaited && (hasSubscriber(c, to) || c.Now().Sub(n.started) > subscribeWait) {
		n.awaited = false
		s.continueSnapshot(c, n)
	}
}

func orDefault(n, value int) int {
	if n == 0 {
		return value
	}
	return n
}

// beginBackup writes what comes before the messages.
func (s *Stream) beginBackup(c stage.Context, n *snapshot, state server.StreamState, consumers bool) error {
	now := c.Now().UnixNano()
	if !consumers {
		state.Consumers = 0
	}
	if err := n.writer.AddJSON(backup.StateName, now, state); err != nil {
		return err
	}
	for _, name := range s.order[:state.Consumers] {
		k := s.consumers[name]
		if err := n.writer.AddJSON(backup.ConsumerPrefix+name, now, consumerBackup{&k.Config, k.State(c.Now())}); err != nil {
			return err
		}
	}
	return nil
}

// continueSnapshot sends the chunks that are ready and expected, and reads more.
func (s *Stream) continueSnapshot(c stage.Context, n *snapshot) {
	for n.slots > 0 && len(n.ready) >= n.chunk {
		s.send(n.takeChunk(s.name))
	}
	switch {
	case len(n.ready) >= n.chunk || n.reading != 0:
	case n.complete:
		if len(n.ready) > 0 {
			s.send(n.takeChunk(s.name))
		}
		s.endSnapshot(c, n, "204", nil)
	default:
		s.readBackup(c, n)
	}
}

// takeChunk returns the next chunk. Its reply names the stream, by which the listener decides who
// may receive it.
func (n *snapshot) takeChunk(stream string) message.NATSMessage {
	data := n.ready[:min(n.chunk, len(n.ready))]
	n.ready = n.ready[len(data):]
	n.slots--
	n.sent++
	return message.NATSMessage{Subject: n.to, Reply: fmt.Sprintf("$JS.SNAPSHOT.ACK.%s.%s.%d.%d", stream, n.id, len(data), n.sent), Data: data}
}

// endSnapshot sends the end of a backup, or why it ends early.
func (s *Stream) endSnapshot(c stage.Context, n *snapshot, status string, problem error) {
	s.send(message.NATSMessage{Subject: n.to, Header: []byte("NATS/1.0 " + status + "\r\n\r\n")})
	s.transfers.snapshots = slices.DeleteFunc(s.transfers.snapshots, func(o *snapshot) bool { return o == n })
	advise(c, server.JSAdvisoryStreamSnapshotCompletePre+"."+s.name, server.JSSnapshotCompleteAdvisoryType, func(e server.TypedEvent) any {
		a := server.JSSnapshotCompleteAdvisory{TypedEvent: e, Stream: s.name, Start: n.started.UTC(), End: e.Time}
		if problem != nil {
			a.Error = problem.Error()
		}
		return a
	})
}

// backupMessages is how many messages are read at a time, at most.
const backupMessages = 10_000

// readBackup reads the next messages and writes them into the backup. Those that are deleted are
// left out.
func (s *Stream) readBackup(c stage.Context, n *snapshot) {
	var wanted []uint64
	var times []int64
	for bytes := 0; bytes < followBytes && len(wanted) < backupMessages; {
		m, ok := s.content.Next(n.next, nil)
		if !ok || m.Sequence > n.last {
			break
		}
		n.next = m.Sequence + 1
		if consumer.TooLarge(m, overhead(&s.definition.Stream)) { // no server could restore it
			reportSkipped(c, 1)
			continue
		}
		wanted = append(wanted, m.Sequence)
		times = append(times, m.Time)
		bytes += int(m.Size)
	}
	view, _ := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View)
	if view == nil {
		return // the replica is about to stop
	}
	w, d, partition := n.writer, s.definition, s.id.Index
	n.reading = c.Offload(followCost, func() any {
		if len(wanted) == 0 {
			err := w.Close()
			return &backedUp{data: w.Take(), complete: true, err: err}
		}
		from, end := int64(wanted[0])-1, int64(wanted[len(wanted)-1])
		for from < end {
			// The end may be inside of a batch, and only whole ones are read.
			records, next, buffer, err := readRecords(view, from, view.Bounds().HighWatermark, followBytes, &d)
			for i := range records {
				r := records[i].exported(&d, partition)
				if at, found := slices.BinarySearch(wanted, uint64(r.Offset)+1); found && err == nil {
					err = w.Add(&backup.Entry{Name: r.Subject, Sequence: uint64(r.Offset) + 1, Time: times[at] * 1e6, Header: r.backupHeader(), Data: r.Data})
				}
			}
			bufpool.Put(buffer)
			if err != nil {
				return &backedUp{err: err}
			}
			from = next
		}
		return &backedUp{data: w.Take()}
	})
}

// nullHeader is the last header of a message in a backup if its record has a null value that no
// other header shows. The format knows only empty ones.
const nullHeader = "Troupe-Null-Value"

// backupHeader returns the header block of the message in a backup.
func (r *Record) backupHeader() []byte {
	if r.Data == nil && r.value() != nil {
		return r.header(nullHeader, "true")
	}
	return r.header()
}

// backedUp is a part of a backup.
type backedUp struct {
	data     []byte
	complete bool
	err      error
}

func (s *Stream) backedUp(c stage.Context, m *backedUp) {
	i := slices.IndexFunc(s.transfers.snapshots, func(n *snapshot) bool { return n.reading == c.Answers() })
	if i < 0 {
		return
	}
	n := s.transfers.snapshots[i]
	n.reading = 0
	if m.err != nil {
		s.endSnapshot(c, n, "500 "+m.err.Error(), m.err)
		return
	}
	n.ready = append(n.ready, m.data...)
	n.complete = m.complete
	s.continueSnapshot(c, n)
}

// snapshotAcked takes the acknowledgement of a chunk.
func (s *Stream) snapshotAcked(c stage.Context, id string) {
	for _, n := range s.transfers.snapshots {
		if n.id == id {
			n.slots++
			n.due = c.Now().Add(transferTimeout)
			s.continueSnapshot(c, n)
			return
		}
	}
}

// transfer takes what clients send about backups.
func (s *Stream) transfer(c stage.Context, tokens []string, m *message.NATSMessage) {
	switch {
	case len(tokens) < 5:
	case tokens[2] == "ACK":
		s.snapshotAcked(c, tokens[4])
	case tokens[2] == "RESTORE":
		s.restoreChunk(c, tokens[4], m)
	}
}

// transferSubjects are the subjects of what clients send about backups.
func (s *Stream) transferSubjects() []string {
	all := []string{"$JS.SNAPSHOT.ACK." + s.name + ".>"}
	if s.definition.Restoring {
		all = append(all, "$JS.SNAPSHOT.RESTORE."+s.name+".>")
	}
	return all
}

// checkTransfers has the transfers checked that are under way.
type checkTransfers struct{}

// transferCheck is how often that is done. A restore that is complete waits for it.
const transferCheck = 20 * time.Millisecond

func (s *Stream) watchTransfers(c stage.Context) {
	if !s.transfers.timer && (len(s.transfers.snapshots) > 0 || s.transfers.restore != nil) {
		s.transfers.timer = true
		c.After(transferCheck, &checkTransfers{})
	}
}

// checkTransfers gives up clients that do not answer, and finishes a restore.
func (s *Stream) checkTransfers(c stage.Context) {
	s.transfers.timer = false
	for _, n := range slices.Clone(s.transfers.snapshots) {
		s.awaitClient(c, n)
		if c.Now().After(n.due) && n.reading == 0 {
			s.endSnapshot(c, n, "408 No Flow Response", errors.New("no flow response"))
		}
	}
	if s.transfers.restore != nil {
		s.continueRestore(c)
	}
	s.watchTransfers(c)
}

// decodeConsumer reads a consumer from a backup.
func decodeConsumer(data []byte) (k consumerBackup, err error) {
	err = json.Unmarshal(data, &k)
	if err == nil && (k.Config == nil || k.State == nil) {
		err = errors.New("a consumer has no configuration or no state")
	}
	return k, err
}
