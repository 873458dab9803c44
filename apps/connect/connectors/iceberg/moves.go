package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// A key in the tables of two routes can be one row that has moved, such as an order that was open
// and is closed. It can also be two rows, such as order 1 and customer 1. Only the user knows.

// comparedMax bounds the tables in which each key is looked up for a report.
const comparedMax = 8

// route gives a tombstone to all tables if rows move between them.
func (s *sink) route(c *change) (names []string, err error) {
	if c.op != opTombstone || !s.session.options.movesRows {
		return s.router.route(c.record)
	}
	for name, t := range s.targets {
		if t.table != nil {
			names = append(names, name)
		}
	}
	return names, nil
}

// checkMove stops before an update whose row is not in its table, but in another table that the
// same partition has written. The row has moved, and would be in both.
func (s *sink) checkMove(t *target, c *change, routed []string) error {
	o := s.session.options
	if !o.reportsShared || c.op != opUpdate || t.shape.keys == nil || o.routePath[0] == "source" {
		return nil
	}
	if has, err := t.writer.HasValues(t.shape.key); err != nil || has {
		return err
	}
	for name, other := range s.targets {
		if other.next[c.record.From].Next == 0 || slices.Contains(routed, name) ||
			!slices.Equal(other.shape.keys, t.shape.keys) {
			continue
		}
		switch has, err := other.writer.HasValues(t.shape.key); {
		case err != nil:
			return err
		case has:
			return s.session.task.Losses.Check(connect.Loss{Table: c.record.From.Topic,
				Column: o.config.Text(routeSetting), Cause: "an updated row would also stay in its former table",
				Remedy: "set " + moveSetting + "=true", Consent: moveSetting + "=false"})
		}
	}
	return nil
}

// leaveOthers deletes or reports the key of a change in the tables that it is not routed to.
func (s *sink) leaveOthers(ctx context.Context, c *change, routed []string) (err error) {
	o := s.session.options
	compares := o.reportsShared && !s.hasSharedKeys && len(s.targets) <= comparedMax && c.writesRow() &&
		len(s.chosen) > 0 && s.chosen[0].shape.keys != nil
	if c.op == opTruncate || (!o.movesRows && !compares) {
		return nil
	}
	for name, t := range s.targets {
		switch {
		case t.table == nil || slices.Contains(routed, name):
		case o.movesRows:
			err = s.leave(ctx, t, *c)
		default:
			err = s.reportShared(t, s.chosen[0])
		}
		if err != nil {
			return inTable(name, err)
		}
	}
	return nil
}

func (s *sink) leave(ctx context.Context, t *target, c change) error {
	c.op = opDelete
	isWanted, err := t.prepare(ctx, &c, nil)
	if _, isMisfit := errors.AsType[misfit](err); isMisfit { // the table cannot have such a key
		return nil
	}
	if err != nil || !isWanted {
		return err
	}
	if has, err := t.writer.HasValues(t.shape.oldKey); err != nil || !has {
		return err
	}
	return s.apply(ctx, t, &c)
}

func (s *sink) reportShared(t, routed *target) error {
	if !slices.Equal(t.shape.keys, routed.shape.keys) {
		return nil
	}
	has, err := t.writer.HasValues(routed.shape.key)
	if has {
		s.hasSharedKeys = true
		s.session.status.showError("shared keys", fmt.Errorf("a key is in both %q and %q: "+
			"set %s to true if that is one row, or else to false", t.name, routed.name, moveSetting))
	}
	return err
}
