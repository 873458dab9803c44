package capture

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/postgres"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// linger is how long a batch waits for more changes.
	linger = 10 * time.Millisecond
	// idleTick is the longest wait for a message before the stream looks at its context.
	idleTick = 200 * time.Millisecond
	// statusInterval is the time between status messages, and between offsets without records.
	statusInterval = 500 * time.Millisecond
	// silenceMax is how long the server may send nothing. It answers within half of its
	// wal_sender_timeout even while it decodes a large transaction.
	silenceMax = 2 * time.Minute
)

// stream reads the slot from the source's position.
type stream struct {
	options  *options
	task     *connect.SourceTask
	db       *database
	events   *core.Events
	at       *position
	tables   *tableState
	early    *comparison
	sender   *sender
	feedback *feedback

	session *replication
	// until is the position at which the stream ends, or 0.
	until pglogrepl.LSN

	// awaitsLast is set until the transaction of the position's history has been received again.
	awaitsLast bool

	relations map[uint32]*relation
	// described is the OID in the previous message, or 0 if that was no description.
	described uint32
	// transaction is the one that is being received; its commit is 0 between transactions.
	transaction transaction
	window      window
	// boundaries and messages are nil unless their settings are on.
	boundaries *core.Boundaries
	messages   *messageFormat
	// oldRow and newRow are buffers.
	oldRow, newRow []cell

	// flushed is the LSN of the last batch, at flushedAt.
	flushed   pglogrepl.LSN
	flushedAt time.Time
	// silence is the time that reads have waited since the last message.
	silence time.Duration
}

// feedback decides what the slot may confirm. It outlasts each stream.
type feedback struct {
	// holdback belongs to the goroutine that sends the current stream's status.
	holdback holdback
	// isProven is set once the server's log is known to have the position's [history].
	isProven atomic.Bool
	// avoidsStandby is set if the server must not choose the stream as its synchronous standby.
	avoidsStandby atomic.Bool
}

// confirm sends the status. A second status without a flushed position can follow it, which has two
// effects. A server that shuts down then waits only until all is written, so a held slot does not
// delay it. And the server chooses its synchronous standbys among the other clients.
func (f *feedback) confirm(r *replication, durable uint64, delay time.Duration) error {
	due := f.holdback.pass(durable, time.Now(), delay)
	if err := r.sendStatus(due, due); err != nil || (due == durable && !f.avoidsStandby.Load()) {
		return err
	}
	return r.sendStatus(durable, 0)
}

func (s *source) newStream(until pglogrepl.LSN) *stream {
	return &stream{options: s.options, task: s.task, db: s.db, events: s.events, at: s.at, tables: s.tables,
		early: s.early, sender: s.sender, feedback: &s.feedback, until: until}
}

// catchUp streams the changes before a snapshot.
func (s *source) catchUp(ctx context.Context, n *snapshot) error {
	return s.newStream(n.lsn).run(ctx, func() bool { return false })
}

// follow streams until a snapshot is needed, and for some time at least.
func (s *source) follow(ctx context.Context, atLeast time.Duration) error {
	r, end, checked := s.newStream(0), time.Now().Add(atLeast), (*listing)(nil)
	return r.run(ctx, func() bool {
		latest := s.tables.listing.Load()
		if latest == checked && len(s.at.Requests.Blocking) == 0 || time.Now().Before(end) {
			return false
		}
		checked = latest
		return !s.tables.isCurrent(latest)
	})
}

// run streams up to r.until, or until isOver, which it calls between transactions.
func (r *stream) run(ctx context.Context, isOver func() bool) error {
	r.boundaries = r.options.NewBoundaries()
	r.messages = r.db.newMessageFormat()
	if err := r.open(ctx); err != nil {
		return err
	}
	defer r.session.close()
	defer r.keepAlive(ctx)()
	r.relations = map[uint32]*relation{}
	r.wait(linger)
	for r.until == 0 || r.at.LSN < r.until {
		received, err := r.session.conn.ReceiveMessage(context.Background())
		switch m := received.(type) {
		case *pgproto3.CopyData:
			r.silence = 0
			err = r.receive(ctx, m.Data)
		case *pgproto3.ErrorResponse:
			err = pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyDone, *pgproto3.CommandComplete:
			err = errors.New("the server shuts down")
		case nil:
			if pgconn.Timeout(err) {
				err = r.tick(ctx)
			}
		}
		if err == nil && r.transaction.commit == 0 {
			err = r.stepIncremental(ctx)
		}
		if err == nil && r.transaction.commit == 0 && r.at.Early != nil {
			err = r.early.stepEarly(ctx, r)
		}
		if err != nil {
			return fmt.Errorf("the stream of the slot %s has ended: %w", r.options.slot, withRemedy(err))
		}
		if r.transaction.commit == 0 && isOver() {
			break
		}
	}
	return r.sender.flush(ctx)
}

// open begins the stream. Another client could have moved the slot until then.
func (r *stream) open(ctx context.Context) (err error) {
	r.session, err = r.options.dialReplication(ctx, r.options.application())
	if err != nil {
		return err
	}
	state, err := r.db.readSlot(ctx)
	// Our last session may still be ending.
	for i := 0; err == nil && state.process != 0 && i < 100; i++ {
		delay.For(ctx, 50*time.Millisecond)
		err = context.Cause(ctx)
		if err == nil {
			state, err = r.db.readSlot(ctx)
		}
	}
	if err == nil {
		err = r.session.start(ctx, r.options.slot, r.beginProof(state), r.tables.publication, r.messages != nil)
	}
	if postgres.SQLState(err) == objectInUse {
		err = fmt.Errorf("the slot %s is in use: end its client, or choose another slot.name: %w", r.options.slot, err)
	}
	if err == nil {
		state, err = r.db.readSlot(ctx)
	}
	if gap := r.db.gap(r.at, state, &publication{}); err == nil && gap != "" {
		err = gapError(r.options.connector, gap)
	}
	if err != nil {
		r.session.close()
	}
	return err
}

// keepAlive confirms what is durable, also while the stream waits for Kafka. The function that it
// returns ends it, after a last status.
func (r *stream) keepAlive(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	held := r.options.Duration("slot.confirm.delay.ms")
	var sending sync.WaitGroup
	sending.Go(func() {
		// The reader notices a broken connection.
		for isLast := false; r.feedback.confirm(r.session, r.confirmable(), held) == nil && !isLast; {
			isLast = !delay.For(ctx, statusInterval)
		}
	})
	return func() {
		cancel()
		sending.Wait()
	}
}

// confirmable returns the position for the slot, or 0 for none.
func (r *stream) confirmable() uint64 {
	if !r.feedback.isProven.Load() {
		return 0
	}
	return r.sender.confirmed.Load()
}

// wait sets the time until the next tick.
func (r *stream) wait(d time.Duration) {
	_ = r.session.conn.Conn().SetReadDeadline(time.Now().Add(d)) // the read fails too
}

// tick ends a batch that has lingered, or stores a position that has moved without records.
func (r *stream) tick(ctx context.Context) (err error) {
	r.silence += idleTick
	if r.silence > silenceMax {
		return fmt.Errorf("the server has sent nothing for %v", silenceMax)
	}
	r.events.AddHeartbeat()
	if r.tables.remember() || len(r.events.Records) > 0 ||
		(r.at.LSN != r.flushed && time.Since(r.flushedAt) >= statusInterval) {
		r.flushed = r.at.LSN
		r.flushedAt = time.Now()
		err = r.sender.flush(ctx)
	}
	r.wait(idleTick)
	if err == nil {
		err = context.Cause(ctx)
	}
	return err
}

// receive handles a keepalive, or a message of pgoutput.
func (r *stream) receive(ctx context.Context, data []byte) error {
	const keepaliveBytes, headerBytes = 18, 25
	switch {
	case len(data) == keepaliveBytes && data[0] == 'k':
		if r.transaction.commit == 0 {
			return r.advance(ctx, pglogrepl.LSN(binary.BigEndian.Uint64(data[1:])))
		}
		return nil
	case len(data) <= headerBytes || data[0] != 'w':
		return errMalformed
	}
	wasEmpty := len(r.events.Records) == 0
	if err := r.apply(ctx, pglogrepl.LSN(binary.BigEndian.Uint64(data[1:])), data[headerBytes:]); err != nil {
		return err
	}
	switch {
	case len(r.events.Records) == 0:
		r.events.Bytes = 0
	case r.events.IsFull():
		return r.tick(ctx)
	case wasEmpty:
		r.wait(linger)
	}
	return nil
}

// advance notes that all commits before a position have been received.
func (r *stream) advance(ctx context.Context, to pglogrepl.LSN) error {
	if err := r.provePlace(ctx, to); err != nil || !r.feedback.isProven.Load() {
		return err
	}
	if r.until != 0 {
		to = min(to, r.until)
	}
	r.at.LSN = max(r.at.LSN, to)
	return nil
}
