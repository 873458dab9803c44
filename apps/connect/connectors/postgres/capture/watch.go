package capture

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// watch keeps the publication and the listing up to date, also while the stream waits. Its queries
// have a timeout, so it also ends a snapshot whose server is frozen.
func (s *source) watch(ctx context.Context) error {
	d, err := s.options.connect(ctx, s.options.application())
	if err != nil {
		return err
	}
	defer d.close()
	if err := d.exec(ctx, "SET lock_timeout = '2s'"); err != nil {
		return err
	}
	action, interval := s.options.Text("heartbeat.action.query"), s.options.Duration("heartbeat.interval.ms")
	var acted time.Time
	var losses lastingLosses
	for pause := time.Second; ; {
		if !delay.For(ctx, pause) {
			return context.Cause(ctx)
		}
		began := time.Now()
		switch l, err := d.list(ctx, s.tables.publication, &s.keeper, s.tables.listing.Load().recall); {
		case err == nil:
			var due []connect.Loss
			losses, due = losses.next(s.options.findLosses(l, s.tables.publication), began)
			if err := s.options.checkLosses(due); err != nil {
				return err
			}
			s.tables.share(l)
		case postgres.SQLState(err) != lockTimeout:
			return fmt.Errorf("the tables cannot be listed: %w", err)
		}
		pause = min(max(time.Second, 20*time.Since(began)), 10*time.Second)
		if action != "" && interval > 0 && time.Since(acted) >= interval {
			acted = time.Now()
			if err := s.runAction(ctx, d, action); err != nil {
				return fmt.Errorf("heartbeat.action.query has failed: %w", err)
			}
		}
	}
}

// runAction runs heartbeat.action.query. Debezium goes on if the server refuses it, as before
// a migration has made its table.
func (s *source) runAction(ctx context.Context, d *database, action string) error {
	err := d.exec(ctx, action)
	switch {
	case err == nil:
		s.task.Report("heartbeat query", "")
	case s.options.behavior.survivesHeartbeatError && postgres.SQLState(err) != "":
		s.task.Report("heartbeat query", text.Escape(err.Error()))
		return d.exec(ctx, "ROLLBACK")
	}
	return err
}

// share makes a listing the current one, and reports what has changed in it.
func (s *tableState) share(l *listing) {
	var before map[string]string
	if old := s.listing.Swap(l); old != nil {
		before = old.facts()
	}
	for name, fact := range l.facts() {
		if before != nil && fact == before[name] {
			continue
		}
		s.task.Report(name, fact)
		if fact != "" && name != "tables" {
			s.task.Log.Warn("tables need attention", "problem", name, "tables", fact)
		}
	}
}
