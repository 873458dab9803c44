package jetstream

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/backup"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// snapshot is a backup that a client is getting.
type snapshot struct {
	*backup.Snapshot
	id, to string
	writer *backup.Writer
	// reading is a read that is under way; 0: none.
	reading stage.RequestID
}

// transfers are the backups that clients get, and the one that they restore.
type transfers struct {
	snapshots []*snapshot
	restore   *restore
	timer     bool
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
	n := &snapshot{Snapshot: backup.NewSnapshot(state.FirstSeq, state.LastSeq, ask.ChunkSize, ask.WindowSize, c.Now()),
		id: randomName(c, 22), to: ask.DeliverSubject, writer: backup.NewWriter()}
	if problem := s.beginBackup(c, n, state, !ask.NoConsumers); problem != nil {
		q.respond(c, failed(responseType, server.NewJSStreamSnapshotError(problem)))
		return
	}
	q.respond(c, &server.JSApiStreamSnapshotResponse{ApiResponse: server.ApiResponse{Type: responseType},
		Config: &s.definition.Stream, State: &state})
	advise(c, server.JSAdvisoryStreamSnapshotCreatePre+"."+s.name, server.JSSnapshotCreatedAdvisoryType, func(e server.TypedEvent) any {
		return server.JSSnapshotCreateAdvisory{TypedEvent: e, Stream: s.name, State: state}
	})
	s.transfers.snapshots = append(s.transfers.snapshots, n)
	s.awaitClient(c, n)
	s.transfers.watch(c)
}

// awaitClient checks whether a reader has subscribed to exactly the subject of a snapshot.
func (s *Stream) awaitClient(c stage.Context, n *snapshot) {
	if n.Awaited() {
		to := message.NATSDelivery{Stream: s.name, Subject: n.to, Exact: true, Backup: true}
		s.applySnapshot(c, n, n.AwaitClient(hasSubscriber(c, to), c.Now()))
	}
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
		entry := backup.Consumer{Config: &k.Config, State: k.State(c.Now())}
		if err := n.writer.AddJSON(backup.ConsumerPrefix+name, now, entry); err != nil {
			return err
		}
	}
	return nil
}

// applySnapshot carries out what a snapshot has decided.
func (s *Stream) applySnapshot(c stage.Context, n *snapshot, out backup.SnapshotEffects) {
	for _, chunk := range out.Chunks {
		// The reply names the stream, by which the listener decides who may receive the chunk.
		reply := fmt.Sprintf("$JS.SNAPSHOT.ACK.%s.%s.%d.%d", s.name, n.id, len(chunk.Data), chunk.Number)
		s.send(message.NATSMessage{Subject: n.to, Reply: reply, Data: chunk.Data})
	}
	if out.Read {
		s.readBackup(c, n)
	}
	if out.Status == "" {
		return
	}
	s.send(message.NATSMessage{Subject: n.to, Header: []byte("NATS/1.0 " + out.Status + "\r\n\r\n")})
	s.transfers.snapshots = slices.DeleteFunc(s.transfers.snapshots, func(o *snapshot) bool { return o == n })
	advise(c, server.JSAdvisoryStreamSnapshotCompletePre+"."+s.name, server.JSSnapshotCompleteAdvisoryType, func(e server.TypedEvent) any {
		a := server.JSSnapshotCompleteAdvisory{TypedEvent: e, Stream: s.name, Start: n.Started().UTC(), End: e.Time}
		if out.Err != nil {
			a.Error = out.Err.Error()
		}
		return a
	})
}

// readBackup reads the next messages and writes them into the backup.
func (s *Stream) readBackup(c stage.Context, n *snapshot) {
	part := n.StartRead(s.content.Index, overhead(&s.definition.Stream))
	reportSkipped(c, part.Skipped)
	s.readPart(c, n, part)
}

// readPart writes the first messages of a part into the backup, or ends that if there are none.
func (s *Stream) readPart(c stage.Context, n *snapshot, part backup.Part) {
	view, _ := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View)
	if view == nil {
		return // the replica is about to stop
	}
	w, d, partition, b := n.writer, s.definition, s.id.Index, view.Bounds()
	if len(part.Sequences) == 0 {
		n.reading = c.Offload(followCost, func() any {
			err := w.Close()
			return &backedUp{data: w.Take(), complete: true, err: err}
		})
		return
	}
	from := int64(part.Sequences[0]) - 1
	if b.IsRemote(from) {
		s.readRemote(c, b, from, followBytes, func(c stage.Context, k *remoteChunk) {
			switch {
			case !slices.Contains(s.transfers.snapshots, n): // it has ended meanwhile
			case k.err != nil:
				s.applySnapshot(c, n, n.ReadEnded(nil, false, k.err))
			default:
				n.reading = c.Offload(followCost, func() any { return writePart(w, part, k.records, k.next, &d, partition) })
			}
		})
		return
	}
	n.reading = c.Offload(followCost, func() any {
		// The end may be inside of a batch, and only whole ones are read.
		records, next, buffer, err := readRecords(view, from, b.HighWatermark, followBytes, &d)
		defer bufpool.Put(buffer)
		if err != nil {
			return &backedUp{rest: part, err: err}
		}
		return writePart(w, part, records, next, &d, partition)
	})
}

// writePart writes those of the records before an offset into a backup that a part has.
func writePart(w *backup.Writer, part backup.Part, records []Record, next int64, d *config.Definition, partition int32) *backedUp {
	for i := range records {
		at, found := slices.BinarySearch(part.Sequences, uint64(records[i].Offset)+1)
		if !found {
			continue
		}
		r := records[i].exported(d, partition)
		err := w.Add(&backup.Entry{Name: r.Subject, Sequence: uint64(r.Offset) + 1, Time: part.Times[at] * 1e6,
			Header: r.backupHeader(), Data: r.Data})
		if err != nil {
			return &backedUp{err: err}
		}
	}
	if done, _ := slices.BinarySearch(part.Sequences, uint64(next)+1); done < len(part.Sequences) {
		return &backedUp{rest: backup.Part{Sequences: part.Sequences[done:], Times: part.Times[done:]}}
	}
	return &backedUp{data: w.Take()}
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
	// rest are the messages of the part that are still to be read.
	rest backup.Part
	err  error
}

func (s *Stream) backedUp(c stage.Context, m *backedUp) {
	i := slices.IndexFunc(s.transfers.snapshots, func(n *snapshot) bool { return n.reading == c.Answers() })
	if i < 0 {
		return
	}
	n := s.transfers.snapshots[i]
	n.reading = 0
	if rest := m.rest.Sequences; len(rest) > 0 && (m.err == nil || s.isRemote(c, rest[0])) {
		s.readPart(c, n, m.rest)
		return
	}
	s.applySnapshot(c, n, n.ReadEnded(m.data, m.complete, m.err))
}

// transfer takes what clients send about backups.
func (s *Stream) transfer(c stage.Context, tokens []string, m *message.NATSMessage) {
	switch t := &s.transfers; {
	case len(tokens) < 5:
	case tokens[2] == "ACK":
		if i := slices.IndexFunc(t.snapshots, func(n *snapshot) bool { return n.id == tokens[4] }); i >= 0 {
			s.applySnapshot(c, t.snapshots[i], t.snapshots[i].Acked(c.Now()))
		}
	case tokens[2] == "RESTORE" && t.restore != nil && t.restore.id == tokens[4]:
		s.applyRestore(c, t.restore.Chunk(m.Data, m.Reply, s.content.NextSequence(), c.Now()))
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

func (t *transfers) watch(c stage.Context) {
	if !t.timer && (len(t.snapshots) > 0 || t.restore != nil) {
		t.timer = true
		c.After(transferCheck, &checkTransfers{})
	}
}

// checkTransfers gives up clients that do not answer, and finishes a restore.
func (s *Stream) checkTransfers(c stage.Context) {
	s.transfers.timer = false
	for _, n := range slices.Clone(s.transfers.snapshots) {
		s.awaitClient(c, n)
		s.applySnapshot(c, n, n.Expire(c.Now()))
	}
	if r := s.transfers.restore; r != nil {
		s.applyRestore(c, r.Advance(s.content.NextSequence(), c.Now()))
	}
	s.transfers.watch(c)
}
