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

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// syncer is the source with table.sync. It runs the queries whose results its [generations] judge.
// One goroutine alternates between the stream and chunks of rows, and another keeps the tables
// published.
type syncer struct {
	generations
	task   *connect.SourceTask
	db     *database
	events *core.Events
	feed   *core.Feed
	// at is the position after the records so far.
	at *position

	// sender and feedback belong to the current slot, and receiver to its current session.
	sender   *sender
	feedback *feedback
	receiver *receiver
	flushed  lastBatch

	// lookups has the keys whose rows must be read before the position is stored.
	lookups map[*followed]lookupKeys
	cursors map[*followed]*heldCursor
	// needsSurvey is set if the catalog has changed since the last survey.
	needsSurvey atomic.Bool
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
	synced, err := core.NewSync(t, events, tablesync.Postgres)
	if err != nil {
		return nil, err
	}
	db, err := o.connectForSync(ctx)
	if err != nil {
		return nil, err
	}
	s := &syncer{generations: newGenerations(o, synced), task: t, db: db, events: events, feed: core.NewFeed(ctx),
		at: at, lookups: map[*followed]lookupKeys{}, cursors: map[*followed]*heldCursor{}}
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
	s.beginSlot()
	for failure := error(nil); ; delay.For(ctx, idleTick) {
		gap, err := s.findGap(ctx)
		gap = cmp.Or(gap, describeUndecodable(failure))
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
		both.Go(func() error { return s.watchCatalog(life, revision) })
		both.Go(func() error { return s.followSlot(ctx, life) })
		failure = both.Wait()
	}
}

// beginSlot takes the position as durable. Batches of an earlier slot may still commit, and must
// not move this slot.
func (s *syncer) beginSlot() {
	s.feedback = &feedback{}
	s.sender = &sender{options: s.options, events: s.events, feed: s.feed, at: s.at}
	s.sender.confirmed.Store(uint64(s.at.LSN))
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
	revision, err := s.db.readRevision(ctx)
	return s.db.syncGap(s.at, state, revision), err
}

// syncGap is [database.gap] for a sync whose publication has a revision. It runs no query.
func (d *database) syncGap(at *position, state slot, revision string) string {
	if at.Sync.Revision == "" {
		return "the offset was not stored with table.sync"
	}
	if gap := d.gap(at, state, &publication{}); gap != "" || revision == at.Sync.Revision {
		return gap
	}
	return errRepublished.Error()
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
	s.outdateAll(gap)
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
	s.beginSlot()
	return nil
}

// followSlot runs until life ends. Queries get ctx, since a canceled query ends its session.
func (s *syncer) followSlot(ctx, life context.Context) error {
	s.needsSurvey.Store(true)
	for {
		err := s.followSession(ctx, life)
		if d, isOfDecoding := errors.AsType[*decodingError](err); isOfDecoding && isUntranslatable(d) {
			err = s.passUntranslated(ctx, life, d.commit)
		}
		if err != nil {
			return err
		}
	}
}

func (s *syncer) followSession(ctx, life context.Context) error {
	if err := s.openReceiver(ctx, false); err != nil {
		return err
	}
	defer s.receiver.close()
	for life.Err() == nil {
		began := time.Now()
		hasRead, err := s.tendTables(ctx)
		if err != nil {
			return err
		}
		if err := s.streamTurn(ctx, hasRead, time.Since(began)); err != nil {
			return s.receiver.explain(err)
		}
	}
	return context.Cause(life)
}

func (s *syncer) openReceiver(ctx context.Context, isUntranslated bool) error {
	s.receiver = newReceiver(s.sender, s.feedback)
	s.receiver.isRaw = s.db.isRaw || isUntranslated
	s.isUntranslated = isUntranslated
	return s.receiver.open(ctx, s.db, &publication{name: s.options.syncPublication()}, false)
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
	s.flushed = lastBatch{s.at.LSN, time.Now()}
	return s.sender.flush(ctx)
}
