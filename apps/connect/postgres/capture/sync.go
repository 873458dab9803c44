package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tablesync"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// syncer is the source with table.sync. One goroutine alternates between the stream and chunks of
// rows, and another keeps the tables published. Three rules keep a generation equal to its table:
//
//   - It has every change that the snapshot of its beginning has not seen.
//   - Rows are read in snapshots that see all commits streamed so far, so changes replay over them.
//   - It has the catalog's latest columns. A change that cannot be mapped to them ends it.
type syncer struct {
	// stream has the session, the position and its proof. Its handling of tables is unused.
	*stream
	feed *core.Feed
	sync *core.Sync

	// followed has the chosen tables by name, and byStore by the OIDs that their changes have.
	followed map[*core.SyncedTable]*followed
	byStore  map[uint32]*followed
	bindings map[uint32]*binding
	// lookups has the keys whose rows must be read before the position is stored.
	lookups map[*followed]lookupKeys
	cursors map[*followed]*heldCursor
	// needsSurvey is set if the catalog has changed since the last survey.
	needsSurvey atomic.Bool
	// serverStart is the time at which the server has started.
	serverStart string
	row         []cell
}

// syncPosition is the part of a position that only table.sync has.
type syncPosition struct {
	// Revision identifies the publication and its options. Each new slot gets another revision.
	Revision string `json:"revision"`
	// Unseen has the streamed transactions that no snapshot has seen yet.
	Unseen []uint32 `json:"unseen,omitempty"`
	// Newest is the highest OID of a table at the first start.
	Newest uint32 `json:"newest_table"`
}

func openSync(ctx context.Context, t *connect.SourceTask, o *options) (_ connect.Source, err error) {
	at, events := &position{}, core.NewEvents(o.Options, "postgresql")
	if stored := t.Position(o.partition()); stored != nil {
		*at, _, err = parsePosition(stored)
		if err != nil {
			return nil, err
		}
	}
	s := &syncer{followed: map[*core.SyncedTable]*followed{}, lookups: map[*followed]lookupKeys{},
		cursors: map[*followed]*heldCursor{}}
	s.sync, err = core.NewSync(t, events, tablesync.Postgres)
	if err != nil {
		return nil, err
	}
	db, err := o.connectForSync(ctx)
	if err != nil {
		return nil, err
	}
	s.feed = core.NewFeed(ctx)
	tables := &tableState{publication: &publication{name: o.syncPublication()}}
	s.stream = &stream{options: o, task: t, db: db, events: events, at: at, tables: tables,
		sender: &sender{options: o, events: events, feed: s.feed, at: at, tables: tables}}
	s.feed.Spawn(func() error { return s.sync.ReadRequests(s.feed.Life) })
	s.feed.Spawn(func() error { return s.runSlots(s.feed.Life) })
	return s, nil
}

// connectForSync returns a session that waits neither for locks nor for standbys.
func (o *options) connectForSync(ctx context.Context) (*database, error) {
	d, err := o.connect(ctx, o.application())
	if err != nil {
		return nil, err
	}
	const settings = "SET lock_timeout = '50ms'; SET synchronous_commit = local; SET plan_cache_mode = force_generic_plan"
	if err := d.exec(ctx, settings); err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

func (s *syncer) Poll(ctx context.Context) (connect.Batch, error) { return s.feed.Poll(ctx) }

func (s *syncer) Close() error {
	s.feed.Stop()
	for _, c := range s.cursors {
		c.endSession()
	}
	s.db.close()
	return nil
}

// runSlots follows the slot, and replaces it after each gap.
func (s *syncer) runSlots(ctx context.Context) error {
	if err := s.db.scan(ctx, "SELECT pg_postmaster_start_time()::text", nil, &s.serverStart); err != nil {
		return err
	}
	for failure := error(nil); ; delay.For(ctx, idleTick) {
		gap, err := s.findGap(ctx)
		if err != nil || (failure != nil && gap == "") {
			return cmp.Or(failure, err)
		}
		if gap != "" {
			if err := s.replaceSlot(ctx, gap); err != nil {
				return err
			}
		}
		both, life := errgroup.WithContext(ctx)
		revision := s.at.Sync.Revision
		s.feedback = &feedback{}
		both.Go(func() error { return s.watchCatalog(life, revision) })
		both.Go(func() error { return s.followSlot(ctx, life) })
		failure = both.Wait()
	}
}

var errRepublished = errors.New("the publication was changed or dropped")

// findGap returns why the slot does not continue the position, or "".
func (s *syncer) findGap(ctx context.Context) (string, error) {
	if err := s.db.endEarlierSessions(ctx); err != nil {
		return "", err
	}
	state, err := s.db.readOwnSlot(ctx, s.at.Slot == s.options.slot)
	if err != nil {
		return "", err
	}
	if s.at.Sync.Revision == "" {
		return "the offset was not stored with table.sync", nil
	}
	revision, err := s.db.readRevision(ctx)
	gap := s.db.gap(s.at, state, &publication{})
	if gap == "" && revision != s.at.Sync.Revision {
		gap = errRepublished.Error()
	}
	return gap, err
}

// readOwnSlot returns an error if the slot may belong to another reader, since a sync drops it.
func (d *database) readOwnSlot(ctx context.Context, hasOffset bool) (slot, error) {
	p, err := d.findPublication(ctx)
	if err != nil {
		return slot{}, err
	}
	state, err := d.readSlot(ctx)
	if err := cmp.Or(err, d.checkOwner(state, p)); err != nil {
		return state, err
	}
	isMarked := p.marks[d.ledgerName()] != "" || slices.Contains(slices.Collect(maps.Values(p.marks)), d.mark())
	if state.exists && !hasOffset && !isMarked {
		err = connect.Invalid("slot.name", "the slot %s may belong to another program: "+
			"choose another name, or run SELECT pg_drop_replication_slot('%[1]s')", d.slot)
	}
	return state, err
}

// replaceSlot ends all generations. The publication gets its new revision first, so the gap
// outlasts a crash, and pgoutput finds the publication at each change.
func (s *syncer) replaceSlot(ctx context.Context, gap string) error {
	for _, t := range s.sync.Tables() {
		if t.TakesEvents() {
			s.sync.Outdate(t, gap)
		}
	}
	clear(s.followed)
	clear(s.lookups)
	if s.at.LSN != 0 {
		if err := s.sendBatch(ctx); err != nil {
			return err
		}
	}
	revision, err := s.db.revisePublication(ctx)
	if err != nil {
		return fmt.Errorf("the publication %s cannot be created: %w", s.options.syncPublication(), err)
	}
	if err := s.db.dropSlot(ctx); err != nil && postgres.SQLState(err) != undefinedObject {
		return err
	}
	session, err := s.options.dialReplication(ctx, s.options.application())
	if err != nil {
		return err
	}
	defer session.close()
	s.task.Report("snapshot", "waits for open transactions to end")
	lsn, _, err := session.createSlot(ctx, s.options.slot, false, 0)
	if err != nil {
		return err
	}
	s.task.Report("snapshot", "")
	next := position{LSN: lsn, Database: s.db.identity, Slot: s.options.slot, Sync: syncPosition{Revision: revision}}
	next.inheritGuards(s.at)
	*s.at = next
	// Batches of the old slot may still commit, and must not move the new slot.
	s.sender = &sender{options: s.options, events: s.events, feed: s.feed, at: s.at, tables: s.tables}
	return nil
}

// followSlot runs until life ends. Queries get ctx, since a canceled query ends its session.
func (s *syncer) followSlot(ctx, life context.Context) error {
	s.transaction = transaction{}
	s.bindings = map[uint32]*binding{}
	s.sender.confirmed.Store(uint64(s.at.LSN))
	if err := s.open(ctx); err != nil {
		return err
	}
	defer s.session.close()
	defer s.keepAlive(ctx)()
	s.needsSurvey.Store(true)
	for life.Err() == nil {
		began := time.Now()
		hasRead, err := s.tendTables(ctx)
		if err != nil {
			return err
		}
		if err := s.streamTurn(ctx, hasRead, time.Since(began)); err != nil {
			return fmt.Errorf("the stream of the slot %s has ended: %w", s.options.slot, withRemedy(err))
		}
	}
	return context.Cause(life)
}

// tendTables does the work between two turns of the stream, and reports whether it has read rows.
func (s *syncer) tendTables(ctx context.Context) (hasRead bool, err error) {
	if s.needsSurvey.Swap(false) {
		if err := s.survey(ctx); err != nil {
			return false, err
		}
	}
	s.sync.AnswerRequests()
	s.events.AddHeartbeat()
	if !s.feedback.isProven.Load() {
		return false, nil
	}
	return s.readNext(ctx)
}

// sendBatch hands the records so far to Poll, with the position after them.
func (s *syncer) sendBatch(ctx context.Context) error {
	const unseenMax = 100
	if err := s.lookUpRows(ctx); err != nil {
		return err
	}
	if unseen := len(s.at.Sync.Unseen); unseen > unseenMax || (unseen > 0 && len(s.events.Records) == 0) {
		if _, err := s.readVisible(ctx); err != nil {
			return err
		}
	}
	s.flushed = s.at.LSN
	s.flushedAt = time.Now()
	return s.sender.flush(ctx)
}
