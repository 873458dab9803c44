package tablecli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk"
)

const (
	// saveInterval is the least time between two summaries.
	saveInterval = time.Second
	// trimInterval is the time between two deletions of the records that the target has. The summary
	// is saved at least as often.
	trimInterval = 10 * time.Second
	// pausedTrimInterval replaces it while the source waits for room.
	pausedTrimInterval = time.Second
	// summaryBytesMax has room for all tables that the two tasks list.
	summaryBytesMax = 8 << 20
)

// embedded is a sync with a broker of its own.
type embedded struct {
	*syncCommand
	folder  folder
	summary summary
	// savedPhases counts the tables in the summary.
	savedPhases string
	// lock is nil until the folder is locked.
	lock      io.Closer
	broker    Broker
	cluster   *state.Cluster
	backlog   *backlog
	trimmedAt time.Time
	// trimmed has the offsets of the last deletion.
	trimmed kadm.Offsets
}

func (s *syncCommand) runInFolder(ctx context.Context) error {
	e := &embedded{syncCommand: s, folder: folder(cmp.Or(s.dir, filepath.Join(usualParent, string(s.pipeline.name))))}
	defer func() {
		if e.lock != nil {
			_ = e.lock.Close() // the end of the process releases it too
		}
	}()
	stored, err := e.folder.load()
	isNew := stored.Name == ""
	switch {
	case err != nil:
	case !isNew:
		err = e.lockFolder(ctx)
	case !s.removes:
		err = e.folder.checkEmpty()
	}
	if err != nil {
		return err
	}
	if s.removes {
		return e.remove(ctx, !isNew)
	}
	if err := s.pipeline.Tables.CheckStillExcluded(stored.ExcludedColumns, s.allowedColumns); err != nil {
		return err
	}
	s.sourceMayDiffer = s.pipeline.hasChosenName() && stored.Source != s.pipeline.Source.String()
	held, err := s.admit(ctx, isNew || stored.Source != s.pipeline.Source.String() ||
		stored.Target != s.pipeline.Target.String())
	if err != nil {
		return err
	}
	defer held.release()
	if err := e.fillFolder(ctx); err != nil {
		return err
	}
	return e.runBroker(ctx)
}

// lockFolder locks the folder, and marks the tables of an earlier run as waiting.
func (e *embedded) lockFolder(ctx context.Context) (err error) {
	if err := os.MkdirAll(string(e.folder), 0o700); err != nil {
		return err
	}
	for end := time.Now().Add(lockPatience); e.lock == nil; {
		e.lock, err = e.Lock(string(e.folder))
		if err != nil && (!errors.Is(err, ErrLocked) || time.Now().After(end) || !delay.For(ctx, lockInterval)) {
			return fmt.Errorf("%s: %w", e.folder, err)
		}
	}
	e.summary, err = e.folder.load()
	switch s := e.summary; {
	case err != nil, s.Name == "":
		return err
	case s.Name != e.pipeline.name:
		return fmt.Errorf("%s has the sync of %s to %s: choose another --dir, or add --name %s if it is the same sync",
			e.folder, s.Source, s.Target, s.Name)
	case e.removes: // the disk may be full
		return nil
	}
	e.summary.Tables = e.summary.haltedTables(tablestatus.Waiting, "the sync is starting").Details(summaryBytesMax)
	return e.folder.save(e.summary)
}

func (e *embedded) fillFolder(ctx context.Context) error {
	if e.lock == nil {
		if err := e.lockFolder(ctx); err != nil {
			return err
		}
	}
	e.summary = summary{Name: e.pipeline.name, Source: e.pipeline.Source.String(), Target: e.pipeline.Target.String(),
		Time: time.Now(), Tables: e.summary.Tables, ExcludedColumns: e.pipeline.Tables.ExcludedColumns()}
	if err := e.folder.save(e.summary); err != nil {
		return err
	}
	return cmp.Or(os.MkdirAll(e.folder.path(requestsDir), 0o700), os.MkdirAll(e.folder.path(brokerDir), 0o700))
}

func (e *embedded) remove(ctx context.Context, hasFolder bool) error {
	if err := e.removeFromSource(ctx, hasFolder); err != nil || !hasFolder {
		return err
	}
	if err := e.folder.remove(); err != nil {
		return err
	}
	e.out.say("removed", "Removed the state in %s. The copies stay.", e.folder)
	return nil
}

// brokerSettings limits records by age but not by size. A size below that of a table would keep a
// slow target from ever getting all of it. The [backlog] pauses the source instead.
//
// The sink's commits and requests may use the disk's reserve. Only committed records are deleted,
// so a full disk would otherwise stay full.
func (e *embedded) brokerSettings(login plain.Auth) map[string]string {
	users := fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required user_%s=%q;",
		login.User, login.Pass)
	return map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN", "http.listener": "",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": users, "log.dirs": e.folder.path(brokerDir),
		"log.level": strings.ToLower(e.logLevel), "auto.create.topics.enable": "false",
		"log.retention.hours": "72", "log.retention.check.interval.ms": "10000", "log.initial.task.delay.ms": "1000",
		"disk.reserve.topics": e.group + "-offsets," + tablesync.RequestTopic(e.group),
		"log.roll.ms":         "600000", "log.segment.bytes": "68157440", // above the largest record
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
	}
}

func (e *embedded) runBroker(ctx context.Context) (err error) {
	login := plain.Auth{User: "sync", Pass: rand.Text()}
	e.broker, err = e.StartBroker(ctx, e.brokerSettings(login), e.out.progress)
	if err != nil {
		return fmt.Errorf("the embedded broker: %w", err)
	}
	defer func() { err = errors.Join(err, e.broker.Close()) }()
	client, err := sdk.Connect(ctx, e.broker.Kafka(), kgo.SASL(login.AsMechanism()))
	if err != nil {
		return err
	}
	return e.withClient(client, func(cluster *state.Cluster) error {
		e.cluster = cluster
		e.backlog = &backlog{folder: e.folder, measure: func(ctx context.Context) (usage, error) {
			return measureUsage(ctx, cluster, e.pipeline.name)
		}}
		e.env.Catalog.Connectors = e.backlog.limitSources(e.env.Catalog.Connectors)
		defer e.trim(context.WithoutCancel(ctx))
		return e.runConnectors(ctx, cluster, "in "+string(e.folder), e.tend)
	})
}

// tend is the [tender] of the folder.
func (e *embedded) tend(ctx context.Context, v view) (bool, error) {
	select {
	case <-e.broker.Failed():
		return false, errors.New("the embedded broker has failed")
	default:
	}
	if age := time.Since(e.trimmedAt); age >= trimInterval || (age >= pausedTrimInterval && e.backlog.isPaused.Load()) {
		e.trim(ctx)
	}
	// After another program has filled the disk, the sync must go on to make room.
	if err := e.saveSummary(v); err != nil && !errors.Is(err, syscall.ENOSPC) {
		return false, err
	}
	return e.folder.forwardRequests(ctx, e.cluster)
}

// saveSummary saves a change of phase at once, so that "table status" agrees with the output.
func (e *embedded) saveSummary(v view) error {
	last, age := e.summary, time.Since(e.summary.Time)
	phases := v.tables.Counts().String()
	if age < saveInterval && phases == e.savedPhases {
		return nil
	}
	e.savedPhases = phases
	e.summary.Errors = v.errors
	e.summary.Notes = v.delays()
	if len(v.tables.Tables) > 0 {
		e.summary.Tables = v.tables.Details(summaryBytesMax)
	}
	isSame := maps.Equal(last.Tables, e.summary.Tables) && slices.Equal(last.Errors, v.errors) &&
		slices.Equal(last.Notes, e.summary.Notes)
	if age < trimInterval && isSame {
		return nil
	}
	e.summary.Time = time.Now()
	return e.folder.save(e.summary)
}

// trim deletes the records that the target has stored. The next call makes up for a failure.
func (e *embedded) trim(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	e.trimmedAt = time.Now()
	committed, _ := e.cluster.Admin.FetchOffsets(ctx, state.SinkGroup(e.pipeline.sink.Values))
	var due kadm.Offsets
	committed.Each(func(o kadm.OffsetResponse) {
		if last, _ := e.trimmed.Lookup(o.Topic, o.Partition); o.Err == nil && o.At > last.At {
			due.Add(o.Offset)
		}
	})
	if deleted, err := e.cluster.Admin.DeleteRecords(ctx, due); err == nil && deleted.Error() == nil {
		e.trimmed = committed.Offsets()
	}
}
