package capture

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// linger is how long a batch waits for more changes.
	linger = 10 * time.Millisecond
	// idleTick is the longest wait for a message before a reader looks at its context.
	idleTick = 200 * time.Millisecond
	// statusInterval is the time between status messages, and between offsets without records.
	statusInterval = 500 * time.Millisecond
	// silenceMax is how long the server may send nothing. It answers within half of its
	// wal_sender_timeout even while it decodes a large transaction.
	silenceMax = 2 * time.Minute
)

// receiver reads the slot for one session, with or without table.sync. It proves the position's
// [history], and moves the position past each commit. Its caller makes the events, and calls
// [position.notePlace] for them.
type receiver struct {
	options  *options
	events   *core.Events
	at       *position
	sender   *sender
	feedback *feedback
	// until is the position at which the messages end, or 0.
	until pglogrepl.LSN
	// isRaw is set if texts arrive in the server's encoding, and unchecked.
	isRaw bool

	session *replication
	// stopStatus ends the goroutine that sends the status, after a last status.
	stopStatus func()
	// patience is the time of the last [receiver.wait], and silence the sum of the waits that have
	// expired since the last message.
	patience, silence time.Duration

	// awaitsLast is set until the transaction of the position's history has been received again.
	awaitsLast bool
	// transaction has the commit 0 between transactions.
	transaction transaction
	// widths has the number of columns of each described table.
	widths map[uint32]int
	// described is the OID in the previous message, or 0 if that was no description.
	described uint32
	// change and commit spare an allocation for each message.
	change change
	commit commit
}

// transaction is the one that is being received.
type transaction struct {
	id     uint32
	commit pglogrepl.LSN
	// first is the place of its beginning, and message that of its last logical message in the
	// topics.
	first, message pglogrepl.LSN
	// inherited is zero unless Debezium has written a part of it.
	inherited lastEvent
	// micros is the time of the commit.
	micros int64
	// changes counts those so far. The first of them, up to skip, are in the topics already.
	changes, skip int64
	// source has the values of the field "source".
	source [16]any
	// isVisible is set once other sessions are known to see it.
	isVisible bool
	claims    claims
}

// decodingError is an error of the server within the transaction that commits at a place.
type decodingError struct {
	error
	commit pglogrepl.LSN
}

func (e *decodingError) Unwrap() error { return e.error }

func newReceiver(s *sender, f *feedback) *receiver {
	return &receiver{options: s.options, events: s.events, at: s.at, sender: s, feedback: f, widths: map[uint32]int{}}
}

// open begins the stream. Another client could have moved the slot until then.
func (r *receiver) open(ctx context.Context, db *database, p *publication, hasMessages bool) (err error) {
	r.session, err = r.options.dialReplication(ctx, r.options.application())
	if err != nil {
		return err
	}
	state, err := db.readSlot(ctx)
	// Our last session may still be ending.
	for i := 0; err == nil && state.process != 0 && i < 100; i++ {
		delay.For(ctx, 50*time.Millisecond)
		err = context.Cause(ctx)
		if err == nil {
			state, err = db.readSlot(ctx)
		}
	}
	if err == nil && r.isRaw {
		err = r.session.conn.Exec(ctx, rawTextSQL).Close()
	}
	if err == nil {
		err = r.session.start(ctx, r.options.slot, r.beginProof(state), p, hasMessages)
	}
	if postgres.SQLState(err) == objectInUse {
		err = fmt.Errorf("the slot %s is in use: end its client, or choose another slot.name: %w", r.options.slot, err)
	}
	if err == nil {
		state, err = db.readSlot(ctx)
	}
	if gap := db.gap(r.at, state, &publication{}); err == nil && gap != "" {
		err = gapError(r.options.connector, gap)
	}
	if err != nil {
		r.session.close()
		return err
	}
	r.keepAlive(ctx)
	return nil
}

// keepAlive confirms what is durable, also while the caller waits for Kafka.
func (r *receiver) keepAlive(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	held := r.options.Duration("slot.confirm.delay.ms")
	var sending sync.WaitGroup
	sending.Go(func() {
		// The reader notices a broken connection.
		for isLast := false; r.feedback.confirm(r.session, r.sender.confirmed.Load(), held) == nil && !isLast; {
			isLast = !delay.For(ctx, statusInterval)
		}
	})
	r.stopStatus = func() {
		cancel()
		sending.Wait()
	}
}

func (r *receiver) close() {
	r.stopStatus()
	r.session.close()
}

// wait sets the time until the next [timeout].
func (r *receiver) wait(d time.Duration) {
	r.patience = d
	_ = r.session.conn.Conn().SetReadDeadline(time.Now().Add(d)) // the read fails too
}

// receive yields the messages up to r.until or an error. After a break, another call continues.
func (r *receiver) receive(ctx context.Context) iter.Seq2[message, error] {
	return func(yield func(message, error) bool) {
		for r.until == 0 || r.at.LSN < r.until {
			var m message = keepalive{}
			received, err := r.session.conn.ReceiveMessage(context.Background())
			switch received := received.(type) {
			case *pgproto3.CopyData:
				r.silence = 0
				m, err = r.decode(ctx, received.Data)
			case *pgproto3.ErrorResponse:
				err = pgconn.ErrorResponseToPgError(received)
				if r.isInTransaction() {
					err = &decodingError{err, r.transaction.commit}
				}
			case *pgproto3.CopyDone, *pgproto3.CommandComplete:
				err = errors.New("the server shuts down")
			case nil:
				r.silence += r.patience
				if r.silence > silenceMax {
					err = fmt.Errorf("the server has sent nothing for %v", silenceMax)
				} else if pgconn.Timeout(err) {
					m, err = timeout{}, nil
				}
			}
			if !yield(m, err) || err != nil {
				return
			}
		}
	}
}

// decode takes a keepalive, or a message of pgoutput with its header.
func (r *receiver) decode(ctx context.Context, data []byte) (message, error) {
	const keepaliveBytes, headerBytes = 18, 25
	isKeepalive := len(data) == keepaliveBytes && data[0] == 'k'
	if !isKeepalive && (len(data) <= headerBytes || data[0] != 'w') {
		return nil, errMalformed
	}
	lsn := pglogrepl.LSN(binary.BigEndian.Uint64(data[1:]))
	switch {
	case isKeepalive && r.isInTransaction():
		return keepalive{}, nil
	case isKeepalive:
		return keepalive{}, r.advance(ctx, lsn)
	case data[headerBytes] == 'R':
		return r.decodeDescription(data[headerBytes:])
	}
	p := payload{rest: r.events.Keep(data[headerBytes+1:])}
	m, err := r.decodeOutput(ctx, lsn, data[headerBytes], &p)
	r.described = 0
	if p.isShort {
		return nil, errMalformed
	}
	return m, err
}

func (r *receiver) decodeDescription(data []byte) (message, error) {
	parsed, err := pglogrepl.Parse(data)
	described, ok := parsed.(*pglogrepl.RelationMessage)
	if err != nil || !ok {
		return nil, errMalformed
	}
	r.described = described.RelationID
	r.widths[r.described] = len(described.Columns)
	return description{described}, nil
}

func (r *receiver) decodeOutput(ctx context.Context, lsn pglogrepl.LSN, kind byte, p *payload) (message, error) {
	t, c := &r.transaction, &r.change
	switch kind {
	case 'B':
		return bookkeeping{}, r.begin(ctx, lsn, p)
	case 'O':
		t.source[sourceOriginLSN] = int64(p.number(8))
		t.source[sourceOrigin] = p.text()
	case 'I', 'U', 'D', 'T':
		if isPast, err := r.proveChange(ctx); isPast || err != nil {
			return bookkeeping{}, err
		}
		t.changes++
		*c = change{kind: kind, lsn: lsn, isDelivered: t.changes <= t.skip, described: r.described,
			oldRow: c.oldRow, newRow: c.newRow}
		return c, c.read(p, r.widths)
	case 'M':
		return p.logicalMessage(), nil
	case 'C':
		p.bytes(9) // flags, and the position of the commit
		r.commit = commit{end: p.lsn(), isDelivered: t.commit < r.at.LSN}
		t.commit = 0
		return &r.commit, r.advance(ctx, r.commit.end)
	}
	return bookkeeping{}, nil
}

func (r *receiver) begin(ctx context.Context, lsn pglogrepl.LSN, p *payload) error {
	commit, micros, id := p.lsn(), int64(p.number(8)), uint32(p.number(4))
	if r.until != 0 && commit >= r.until {
		return r.advance(ctx, commit)
	}
	r.transaction = transaction{id: id, commit: commit, first: lsn, micros: micros,
		source: r.sender.sourceValues(r.options.server.Database.Text, time.UnixMicro(micros+epochMicros), int64(id))}
	if commit == r.at.Commit {
		r.transaction.skip = r.at.Changes
		r.transaction.message = r.at.Message
	}
	if id == r.at.Inherited.XID {
		r.transaction.inherited = r.at.Inherited
	} else if commit != r.at.Commit && commit >= r.at.LSN {
		r.at.Events = nil
	}
	return r.provePlace(ctx, commit)
}

func (r *receiver) isInTransaction() bool { return r.transaction.commit != 0 }

// advance notes that all commits before a position have been received.
func (r *receiver) advance(ctx context.Context, to pglogrepl.LSN) error {
	if err := r.provePlace(ctx, to); err != nil || !r.feedback.isProven.Load() {
		return err
	}
	if r.until != 0 {
		to = min(to, r.until)
	}
	r.at.LSN = max(r.at.LSN, to)
	return nil
}

// explain returns the task's error for an error that has ended the stream.
func (r *receiver) explain(err error) error {
	return fmt.Errorf("the stream of the slot %s has ended: %w", r.options.slot, withRemedy(err))
}

func (r *receiver) sequence(lsn pglogrepl.LSN) string {
	var buffer [64]byte
	sequence := strconv.AppendUint(append(buffer[:0], `["`...), uint64(r.at.LSN), 10)
	return r.events.Keep(append(strconv.AppendUint(append(sequence, `","`...), uint64(lsn), 10), `"]`...))
}

// sourceAt returns the field "source" for an event of the current transaction.
func (r *receiver) sourceAt(t *table, lsn pglogrepl.LSN) *connect.Struct {
	source := r.sender.newSource(t, &r.transaction.source)
	source.Values[core.SourceSequence] = r.sequence(lsn)
	source.Values[sourceLSN] = int64(lsn)
	return source
}
