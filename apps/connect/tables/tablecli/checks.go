package tablecli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg"
	mysqlsink "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/sink"
	postgressink "github.com/troupe-broker/troupe/apps/connect/connectors/postgres/sink"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const checkTimeout = time.Minute

// admit checks a sync, and claims its source. A sync that has run before only gets warnings, since
// one table or an outage must not keep the other tables from continuing.
func (s *syncCommand) admit(ctx context.Context, isNew bool) (held *claim, err error) {
	if lake := s.pipeline.Target.String(); filepath.IsAbs(lake) {
		_, missing := os.Stat(lake)
		if err := os.MkdirAll(lake, 0o755); err != nil {
			return nil, fmt.Errorf("TARGET: %w", err)
		}
		defer func() {
			if err != nil && missing != nil {
				_ = os.Remove(lake) // only if it is still empty
			}
		}()
	}
	held, err = claimSource(ctx, s.pipeline, isNew)
	if err != nil {
		return nil, err
	}
	if isNew {
		err = checkDistinct(ctx, s.pipeline.Pair)
	}
	var chosen tablediff.Inventory
	if err == nil {
		chosen, err = s.chooseTables(ctx)
	}
	if err == nil && isNew {
		err = s.checkNew(ctx, chosen.Tables)
	}
	if err != nil && isNew {
		held.release()
		return nil, err
	}
	if err != nil {
		s.out.say("warning", "Warning: %v", err)
	}
	s.omissions = describeOmissions(ctx, s.pipeline.Pair, chosen.LeftOut)
	return held, nil
}

func (s *syncCommand) checkNew(ctx context.Context, tables []stored.Entry) error {
	_, sourceErr := s.checkConnector(ctx, "SOURCE", s.pipeline.capture)
	sink, targetErr := s.checkConnector(ctx, "TARGET", s.pipeline.sink)
	if err := errors.Join(sourceErr, targetErr); err != nil {
		return err
	}
	if err := s.checkCopies(ctx, sink, tables); err != nil {
		return errors.New(sink.Redact(err.Error()))
	}
	if len(tables) == 0 {
		s.out.say("warning", "The source has no table to sync yet. New tables are copied as they appear.")
	}
	return nil
}

// checkConnector returns all faults of a side, while a worker would keep one for each setting.
func (s *syncCommand) checkConnector(ctx context.Context, side string, of tableaddress.Settings) (*plan.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	p, err := s.env.Catalog.Plan(of.Shown())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", side, err)
	}
	var errs []error
	for _, message := range messagesOf(p.Connector.Check(ctx, task.Outside(s.env, p))) {
		errs = append(errs, fmt.Errorf("%s: %s", side, p.Redact(message)))
	}
	return p, errors.Join(errs...)
}

// messagesOf leaves out the names of settings, which the user has not written.
func messagesOf(err error) (all []string) {
	if joined, isJoined := err.(interface{ Unwrap() []error }); isJoined {
		for _, inner := range joined.Unwrap() {
			all = append(all, messagesOf(inner)...)
		}
	} else if invalid, isInvalid := err.(*connect.SettingError); isInvalid {
		all = append(all, invalid.Message)
	} else if err != nil {
		all = append(all, err.Error())
	}
	return all
}

// chooseTables lists the tables to sync, and refuses two whose copies would have the same name.
func (s *syncCommand) chooseTables(ctx context.Context) (tablediff.Inventory, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	chosen, err := tablediff.TakeInventory(ctx, s.pipeline.Pair)
	s.expected = len(chosen.Tables)
	errs, owners := []error{err}, map[stored.Name]tablesync.Name{}
	for _, t := range chosen.Tables {
		var copyName stored.Name
		copyName.Schema, copyName.Table = s.pipeline.CopyName(t.Name)
		if other, isTaken := owners[copyName]; isTaken {
			errs = append(errs, fmt.Errorf("%s and %s would both be copied to %s: leave one out with --exclude",
				other, t.Name, copyName))
		}
		owners[copyName] = t.Name
	}
	return chosen, errors.Join(errs...)
}

// checkColumns refuses the names that a target's columns cannot have.
func checkColumns(target tableaddress.Kind, names []string) error {
	dialect := map[tableaddress.Kind]func() *dbsink.Dialect{tableaddress.Postgres: postgressink.Dialect,
		tableaddress.MySQL: mysqlsink.Dialect}[target]
	if dialect == nil {
		return nil
	}
	for _, name := range names {
		if err := dialect().CheckColumn(name); err != nil {
			return tablesync.Refuse("%v: rename the column, or leave it out with --exclude-columns", err)
		}
	}
	return nil
}

// checkCopies refuses the tables that the sink would stop at once.
func (s *syncCommand) checkCopies(ctx context.Context, sink *plan.Plan, tables []stored.Entry) error {
	const shownMax = 20
	open := dbsink.Dialects{postgressink.Dialect(), mysqlsink.Dialect()}.OpenTarget
	if s.pipeline.Target.IsIceberg() {
		open = iceberg.OpenTarget
	}
	target, err := open(ctx, task.Outside(s.env, sink))
	if err != nil {
		return fmt.Errorf("TARGET: %w", err)
	}
	defer target.Close()
	var errs []error
	for _, t := range tables {
		table, state, err := target.Open(ctx, t.Name)
		if err == nil {
			table.Close()
			err = checkColumns(s.pipeline.Target.Kind, t.Columns)
		}
		if err == nil && state.Topic != "" && !strings.HasPrefix(state.Topic, s.pipeline.name.prefix()+".") {
			other, _, _ := strings.Cut(strings.TrimPrefix(state.Topic, syncName("").prefix()), ".")
			err = tablesync.Refuse("its copy belongs to the sync %s: give that as --name, or drop the copy", other)
		}
		if err == nil && state.Topic != "" {
			err = s.checkOrigin()
		}
		if err == nil {
			continue
		}
		errs = append(errs, fmt.Errorf("TARGET: %s: %w", t.Name, err))
		if _, isRefusal := errors.AsType[tablesync.Refusal](err); !isRefusal {
			break
		}
	}
	if more := len(errs) - shownMax; more > 0 {
		errs = append(errs[:shownMax], fmt.Errorf("and %d more", more))
	}
	return errors.Join(errs...)
}
