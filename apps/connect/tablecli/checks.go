package tablecli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/iceberg"
	mysqlsink "github.com/troupe-broker/troupe/apps/connect/mysql/sink"
	"github.com/troupe-broker/troupe/apps/connect/plan"
	postgressink "github.com/troupe-broker/troupe/apps/connect/postgres/sink"
	"github.com/troupe-broker/troupe/apps/connect/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tablediff"
	"github.com/troupe-broker/troupe/apps/connect/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/task"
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
	if !isNew {
		if _, err := s.chooseTables(ctx); err != nil {
			s.out.say("warning", "Warning: %v", err)
		}
		return held, nil
	}
	if err := s.checkNew(ctx); err != nil {
		held.release()
		return nil, err
	}
	return held, nil
}

func (s *syncCommand) checkNew(ctx context.Context) error {
	if err := checkDistinct(ctx, s.pipeline.Pair); err != nil {
		return err
	}
	names, err := s.chooseTables(ctx)
	if err != nil {
		return err
	}
	_, sourceErr := s.checkConnector(ctx, "SOURCE", s.pipeline.capture)
	sink, targetErr := s.checkConnector(ctx, "TARGET", s.pipeline.sink)
	if err := errors.Join(sourceErr, targetErr); err != nil {
		return err
	}
	if err := s.checkCopies(ctx, sink, names); err != nil {
		return errors.New(sink.Redact(err.Error()))
	}
	if len(names) == 0 {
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
func (s *syncCommand) chooseTables(ctx context.Context) ([]tablesync.Name, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	names, err := tablediff.ListTables(ctx, s.pipeline.Source)
	if err == nil {
		names, err = s.pipeline.Tables.Choose(names)
	}
	s.expected = len(names)
	to := s.pipeline.Target
	keepsSchemas := to.Kind == tableaddress.Postgres || (to.Kind == tableaddress.Catalog && to.Schema == "")
	errs, owners := []error{err}, map[string]tablesync.Name{}
	for _, name := range names {
		copyName := name.String()
		if !keepsSchemas {
			copyName = name.InMySQL()
		}
		if other, isTaken := owners[copyName]; isTaken {
			errs = append(errs, fmt.Errorf("%s and %s would both be copied to %s: leave one out with --exclude",
				other, name, copyName))
		}
		owners[copyName] = name
	}
	return names, errors.Join(errs...)
}

// checkCopies refuses the tables that the sink would stop at once.
func (s *syncCommand) checkCopies(ctx context.Context, sink *plan.Plan, names []tablesync.Name) error {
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
	for _, name := range names {
		table, stored, err := target.Open(ctx, name)
		if err == nil {
			table.Close()
		}
		if err == nil && stored.Topic != "" && !strings.HasPrefix(stored.Topic, s.pipeline.name.prefix()+".") {
			other, _, _ := strings.Cut(strings.TrimPrefix(stored.Topic, syncName("").prefix()), ".")
			err = tablesync.Refuse("its copy belongs to the sync %s: give that as --name, or drop the copy", other)
		}
		if err == nil && stored.Topic != "" {
			err = s.checkOrigin()
		}
		if err == nil {
			continue
		}
		errs = append(errs, fmt.Errorf("TARGET: %s: %w", name, err))
		if _, isRefusal := errors.AsType[tablesync.Refusal](err); !isRefusal {
			break
		}
	}
	if more := len(errs) - shownMax; more > 0 {
		errs = append(errs[:shownMax], fmt.Errorf("and %d more", more))
	}
	return errors.Join(errs...)
}
