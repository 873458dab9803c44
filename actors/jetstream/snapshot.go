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

// transfers are the backups that clients get, and the one that they restore. Methods with the
// result complete set it when the stream has to finish the restore.
type transfers struct {
	replica *replica
	outbox  *outbox
	asked   openRequests
	remote  *remoteReader
	index   *streamIndex

	snapshots []*snapshot
	restore   *restore
	timer     bool
}

// startSnapshot begins to send a backup of the stream.
func (s *Stream) startSnapshot(c stage.Context, q *apiRequest, ask *server.JSApiStreamSnapshotRequest) (any, *server.ApiError) {
	switch l := s.replica.leadership; {
	case len(q.data) == 0:
		return nil, server.NewJSBadRequestError()
	case !subject.Literal(ask.DeliverSubject):
		return nil, server.NewJSSnapshotDeliverSubjectInvalidError()
	case l.Partitions > 1:
		return nil, server.NewJSStreamSnapshotError(fmt.Errorf("%s is one of %d partitions of the topic %s, and a restore makes a topic with one: "+
			"copy the topic with a Kafka client, or back up the data directory", s.replica.name, l.Partitions, l.TopicName))
	}
	return nil, s.transfers.startSnapshot(c, q, ask, s.streamInfo(c).State, &s.consumers)
}

func (t *transfers) startSnapshot(c stage.Context, q *apiRequest, ask *server.JSApiStreamSnapshotRequest, state server.StreamState,
	cs *consumers) *server.ApiError {
	n := &snapshot{Snapshot: backup.NewSnapshot(state.FirstSeq, state.LastSeq, ask.ChunkSize, ask.WindowSize, c.Now()),
		id: randomName(c, 22), to: ask.DeliverSubject, writer: backup.NewWriter()}
	saved := backup.State{StreamState: state, History: t.history(c)}
	if problem := beginBackup(c, n.writer, saved, cs, !ask.NoConsumers); problem != nil {
		return server.NewJSStreamSnapshotError(problem)
	}
	q.respond(c, &server.JSApiStreamSnapshotResponse{ApiResponse: q.header(), Config: &t.replica.definition.Stream, State: &state})
	advise(c, server.JSAdvisoryStreamSnapshotCreatePre+"."+t.replica.name, server.JSSnapshotCreatedAdvisoryType, func(e server.TypedEvent) any {
		return server.JSSnapshotCreateAdvisory{TypedEvent: e, Stream: t.replica.name, State: state}
	})
	t.snapshots = append(t.snapshots, n)
	t.awaitClient(c, n)
	t.watch(c)
	return nil
}

// awaitClient checks whether a reader has subscribed to exactly the subject of a snapshot.
func (t *transfers) awaitClient(c stage.Context, n *snapshot) {
	if n.Awaited() {
		to := message.NATSDelivery{Stream: t.replica.name, Subject: n.to, Exact: true, Backup: true}
		t.applySnapshot(c, n, n.AwaitClient(hasSubscriber(c, to), c.Now()))
	}
}

// history returns the nats.history for a restored stream, whose origins may be gone by then.
func (t *transfers) history(c stage.Context) string {
	img := imageOf(c)
	if img == nil { // the node stops, and the backup fails
		return ""
	}
	topic := t.replica.leadership.TopicName
	all := config.ContentsOf(img, topic, img.Config(message.ResourceTopic, topic))
	if len(all.Renames) == 0 { // the messages themselves show their subjects
		return ""
	}
	return all.Without(config.Contents{Subjects: t.replica.definition.Stream.Subjects}).History()
}

// beginBackup writes what comes before the messages.
func beginBackup(c stage.Context, w *backup.Writer, state backup.State, cs *consumers, withConsumers bool) error {
	now := c.Now().UnixNano()
	if !withConsumers {
		state.Consumers = 0
	}
	if err := w.AddJSON(backup.StateName, now, state); err != nil {
		return err
	}
	for _, name := range cs.order[:state.Consumers] {
		k := cs.byName[name]
		entry := backup.Consumer{Config: &k.Config, State: k.State(c.Now())}
		if err := w.AddJSON(backup.ConsumerPrefix+name, now, entry); err != nil {
			return err
		}
	}
	return nil
}

// applySnapshot carries out what a snapshot has decided.
func (t *transfers) applySnapshot(c stage.Context, n *snapshot, out backup.SnapshotEffects) {
	for _, chunk := range out.Chunks {
		// The reply names the stream, by which the listener decides who may receive the chunk.
		reply := fmt.Sprintf("$JS.SNAPSHOT.ACK.%s.%s.%d.%d", t.replica.name, n.id, len(chunk.Data), chunk.Number)
		t.outbox.send(message.NATSMessage{Subject: n.to, Reply: reply, Data: chunk.Data})
	}
	if out.Read {
		part := n.StartRead(t.index.content.Index, overhead(&t.replica.definition.Stream))
		reportSkipped(c, part.Skipped)
		t.readPart(c, n, part)
	}
	if out.Status == "" {
		return
	}
	t.outbox.sendStatus(n.to, out.Status)
	t.snapshots = slices.DeleteFunc(t.snapshots, func(o *snapshot) bool { return o == n })
	advise(c, server.JSAdvisoryStreamSnapshotCompletePre+"."+t.replica.name, server.JSSnapshotCompleteAdvisoryType, func(e server.TypedEvent) any {
		a := server.JSSnapshotCompleteAdvisory{TypedEvent: e, Stream: t.replica.name, Start: n.Started().UTC(), End: e.Time}
		if out.Err != nil {
			a.Error = out.Err.Error()
		}
		return a
	})
}

// readPart writes the first messages of a part into the backup, or ends that if there are none.
func (t *transfers) readPart(c stage.Context, n *snapshot, part backup.Part) {
	view := t.replica.log(c)
	if view == nil {
		return // the replica is about to stop
	}
	w, d, partition, b := n.writer, t.replica.definition, t.replica.id.Index, view.Bounds()
	if len(part.Sequences) == 0 {
		n.reading = c.Offload(followCost, func() any {
			err := w.Close()
			return &backedUp{data: w.Take(), complete: true, err: err}
		})
		return
	}
	from := int64(part.Sequences[0]) - 1
	if b.IsRemote(from) {
		t.remote.read(c, b, from, followBytes, func(c stage.Context, k *remoteChunk) {
			switch {
			case !slices.Contains(t.snapshots, n): // it has ended meanwhile
			case k.err != nil:
				t.applySnapshot(c, n, n.ReadEnded(nil, false, k.err))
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

func (t *transfers) backedUp(c stage.Context, m *backedUp) {
	i := slices.IndexFunc(t.snapshots, func(n *snapshot) bool { return n.reading == c.Answers() })
	if i < 0 {
		return
	}
	n := t.snapshots[i]
	n.reading = 0
	t.replica.reportDamage(c, m.err)
	if rest := m.rest.Sequences; len(rest) > 0 && (m.err == nil || t.replica.isRemote(c, rest[0])) {
		t.readPart(c, n, m.rest)
		return
	}
	t.applySnapshot(c, n, n.ReadEnded(m.data, m.complete, m.err))
}

// received takes what clients send about backups.
func (t *transfers) received(c stage.Context, tokens []string, m *message.NATSMessage) (complete bool) {
	switch {
	case len(tokens) < 5:
	case tokens[2] == "ACK":
		if i := slices.IndexFunc(t.snapshots, func(n *snapshot) bool { return n.id == tokens[4] }); i >= 0 {
			t.applySnapshot(c, t.snapshots[i], t.snapshots[i].Acked(c.Now()))
		}
	case tokens[2] == "RESTORE" && t.restore != nil && t.restore.id == tokens[4]:
		return t.applyRestore(c, t.restore.Chunk(m.Data, m.Reply, t.index.content.NextSequence(), c.Now()))
	}
	return false
}

// subjects are the subjects of what clients send about backups.
func (t *transfers) subjects() []string {
	all := []string{"$JS.SNAPSHOT.ACK." + t.replica.name + ".>"}
	if t.replica.definition.Restoring {
		all = append(all, "$JS.SNAPSHOT.RESTORE."+t.replica.name+".>")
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

// check gives up clients that do not answer, and continues a restore.
func (t *transfers) check(c stage.Context) (complete bool) {
	t.timer = false
	for _, n := range slices.Clone(t.snapshots) {
		t.awaitClient(c, n)
		t.applySnapshot(c, n, n.Expire(c.Now()))
	}
	return t.restore != nil && t.applyRestore(c, t.restore.Advance(t.index.content.NextSequence(), c.Now()))
}

func (s *Stream) checkTransfers(c stage.Context) {
	if s.transfers.check(c) {
		s.finishRestore(c)
	}
	s.transfers.watch(c)
}
