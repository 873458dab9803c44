package dbsink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// syncState is the row of a copy in troupe_sync_state.
type syncState struct {
	tablesync.State
	// Owned has the columns that the sink has given the published table. Any other is the user's.
	Owned []string `json:"owned"`
	// Live identifies the published table.
	Live Identity `json:"live"`
	// Aside identifies the table of an unpublished generation. Release 0.6.0 ignores it.
	Aside Identity `json:"aside,omitzero"`
	// KeepsTypes is set if the columns get the source's types. Release 0.6.0 has only wide types.
	KeepsTypes bool `json:"keeps_types,omitempty"`

	// version counts the writes of the row, which fences other tasks. It is 0 without a row.
	version int64
}

var errOtherWriter = errors.New("another task writes to its copy")

func (s *syncTarget) loadState(ctx context.Context, id string) (state syncState, err error) {
	rows, err := s.sql.Query(ctx, fmt.Sprintf("SELECT version, state FROM %s WHERE id = '%s'",
		s.sql.Quote(s.stateTable()), id))
	if s.sql.Classify(err) == Missing {
		return state, nil
	}
	if err != nil || len(rows) == 0 {
		return state, err
	}
	if json.Unmarshal([]byte(rows[0][1]), &state) != nil || state.Shape == nil {
		state = syncState{} // the table is read again
	}
	state.version, err = strconv.ParseInt(rows[0][0], 10, 64)
	return state, err
}

// resolveID returns the ID under which the target has the state of this copy. If the target ignores
// case, another spelling may have stored it. Two tables then find the same state, whose topic shows
// to which of them the copy belongs.
func (c *syncCopy) resolveID(ctx context.Context) (string, error) {
	s := c.target
	if !s.ignoresCase {
		return c.id, nil
	}
	table := s.sql.Quote(s.stateTable())
	rows, err := s.sql.Query(ctx, fmt.Sprintf("SELECT id, name FROM %s WHERE lower(name) = lower(%s) ORDER BY name",
		table, s.sql.Literal(c.name.String())))
	if err != nil && s.sql.Classify(err) != Missing {
		return "", err
	}
	// The collation may ignore more than case.
	rows = slices.DeleteFunc(rows, func(row []string) bool { return !strings.EqualFold(row[1], c.name.String()) })
	switch len(rows) {
	case 0:
		return c.id, nil
	case 1:
		return rows[0][0], nil
	}
	return "", tablesync.Refuse("%s and %s have shared a copy, since the target ignores case: "+
		"leave one of them out, and delete the rows with both names from %s", rows[0][1], rows[1][1], table)
}

func (s *syncTarget) createStateTable(ctx context.Context) error {
	text := s.sql.ColumnType(&tablesync.Column{Schema: &connect.Schema{Type: connect.TypeString}}, &tablesync.Shape{})
	return s.sql.Create(ctx, s.stateTable(),
		fmt.Sprintf("id varchar(20) PRIMARY KEY, name %s, version bigint NOT NULL, state %[1]s", text),
		"The progress of Troupe's table sync.")
}

// store runs work, unless it is nil, and stores a state in the same transaction.
func (c *syncCopy) store(ctx context.Context, state tablesync.State, owned []string, work func() error) error {
	s, next := c.target, c.stored
	next.State = state
	next.Owned = owned
	next.version++
	if state.Stage == tablesync.Published && c.stored.Stage != tablesync.Published {
		next.Live = Identity{}
		next.Aside = Identity{}
	}
	encoded, err := json.Marshal(next)
	if err != nil {
		return err
	}
	table, literal := s.sql.Quote(s.stateTable()), s.sql.Literal(string(encoded))
	sql := fmt.Sprintf("UPDATE %s SET version = version + 1, state = %s WHERE id = '%s' AND version = %d",
		table, literal, c.id, c.stored.version)
	if c.stored.version == 0 {
		sql = fmt.Sprintf("INSERT INTO %s VALUES ('%s', %s, 1, %s)", table, c.id, s.sql.Literal(c.name.String()), literal)
	}
	err = s.transact(ctx, func() error {
		if work != nil {
			if err := work(); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(ctx, s.options.Timeout)
		defer cancel()
		switch changed, err := s.sql.Exec(ctx, sql); {
		case err != nil: // it is not wrapped, since it concerns all tables
			return fmt.Errorf("writing to %s: %v", table, err)
		case changed != 1:
			return errOtherWriter
		}
		return nil
	})
	if err == nil {
		c.stored = next
	}
	return err
}

// fence fails if another task has got further. It comes before DDL, which MySQL cannot undo.
func (c *syncCopy) fence(ctx context.Context) error {
	return c.store(ctx, c.stored.State, c.stored.Owned, nil)
}

// checkIdentity returns a mismatch if a table was truncated, or restored by itself. Otherwise it
// updates the known identity.
func (c *syncCopy) checkIdentity(ctx context.Context, t *Table, known *Identity) error {
	now, err := c.target.sql.Identify(ctx, t)
	if err != nil || now.Instance == "" {
		return err
	}
	now.Basis = digest(now.Basis)
	if now.Basis == known.Basis && now.Instance != known.Instance {
		return tablesync.Mismatch("its copy was truncated, rebuilt or restored")
	}
	*known = now
	return nil
}
