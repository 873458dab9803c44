package capture

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// generatedValues gives the events of a batch the generated columns that pgoutput leaves out, with
// a few queries for each table. The server computes them from the change's own values. If it
// cannot, they are looked up, and can be ahead: any later change of the row follows in the stream.
type generatedValues struct {
	db      *database
	events  *core.Events
	tables  *tableState
	pending map[*table]*pendingRows
}

// pendingRows has the incomplete rows of a table.
type pendingRows struct {
	// wanted has the unsent columns that events have, and inputs is the result of [table.inputsOf].
	wanted, inputs []int
	isComputable   bool

	// computed has the rows with all inputs, and sought the other new rows.
	computed, sought [][]cell
}

// note takes the widened rows of a change whose events are postponed. Either can be nil.
func (g *generatedValues) note(ctx context.Context, tx *transaction, t *table, before, after []cell) error {
	p := g.pendingOf(t)
	if len(p.wanted) == 0 {
		return nil
	}
	if before != nil && t.identifies(p.wanted) && p.hasInputs(before) {
		p.computed = append(p.computed, before)
	}
	switch {
	case after == nil:
	case p.hasInputs(after):
		p.computed = append(p.computed, after)
	default:
		p.sought = append(p.sought, after)
		return g.db.awaitVisible(ctx, tx)
	}
	return nil
}

func (g *generatedValues) pendingOf(t *table) *pendingRows {
	if g.pending == nil {
		g.pending = map[*table]*pendingRows{}
	}
	if g.pending[t] == nil {
		isLeftOut := func(i int) bool { return !slices.Contains(t.Fields, i) }
		p := &pendingRows{wanted: slices.DeleteFunc(slices.Clone(t.unsent), isLeftOut)}
		p.inputs, p.isComputable = t.inputsOf(p.wanted)
		g.pending[t] = p
	}
	return g.pending[t]
}

func (p *pendingRows) hasInputs(row []cell) bool {
	return p.isComputable &&
		!slices.ContainsFunc(p.inputs, func(i int) bool { return row[i].Kind == core.UnchangedCell })
}

// complete fills in the postponed events of the batch.
func (g *generatedValues) complete(ctx context.Context) error {
	if len(g.pending) == 0 {
		return nil
	}
	defer clear(g.pending)
	for t, p := range g.pending {
		if err := g.readValues(ctx, t, p); err != nil {
			return fmt.Errorf("the generated columns of %s cannot be read: %w", t, withRemedy(err))
		}
	}
	g.events.DecodePostponed()
	return nil
}

func (g *generatedValues) readValues(ctx context.Context, t *table, p *pendingRows) error {
	const parametersMax, dataException = 60_000, "22"
	for rows := range slices.Chunk(p.computed, min(keysPerQuery, parametersMax/(len(p.inputs)+1))) {
		err := g.compute(ctx, t, p, rows)
		if strings.HasPrefix(postgres.SQLState(err), dataException) { // a newer expression
			p.sought = append(p.sought, rows...)
		} else if err != nil {
			return err
		}
	}
	for rows := range slices.Chunk(p.sought, keysPerQuery) {
		if err := g.lookUp(ctx, t, p.wanted, rows); err != nil {
			return err
		}
	}
	return nil
}

// compute evaluates the expressions without the table.
func (g *generatedValues) compute(ctx context.Context, t *table, p *pendingRows, rows [][]cell) error {
	const place = `"troupe place"`
	var results, tuples []string
	var args [][]byte
	for _, i := range p.wanted {
		results = append(results, "("+t.columns[i].defaultSQL+")"+t.columns[i].cast)
	}
	names := []string{place}
	for _, i := range p.inputs {
		names = append(names, quote(t.columns[i].Name))
	}
	for n, row := range rows {
		tuple := fmt.Sprintf("%d, %s", n, castParameters(t, p.inputs, len(args)+1))
		tuples = append(tuples, strings.TrimSuffix(tuple, ", "))
		for _, i := range p.inputs {
			args = append(args, nil)
			if row[i].Kind == core.TextCell {
				args[len(args)-1] = append([]byte{}, row[i].Text...)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	result := g.db.conn.PgConn().ExecParams(ctx, fmt.Sprintf("SELECT %s FROM (VALUES (%s)) changed(%s) ORDER BY %s",
		strings.Join(results, ", "), strings.Join(tuples, "), ("), strings.Join(names, ", "), place),
		args, nil, nil, nil)
	for n := 0; result.NextRow(); n++ {
		for field, i := range p.wanted {
			g.events.CopyRow(rows[n][i:i+1], result.Values()[field:])
		}
	}
	_, err := result.Close()
	return err
}

// lookUp leaves nulls in a row that is gone, since its delete follows, and after a migration that
// has the table read again.
func (g *generatedValues) lookUp(ctx context.Context, t *table, wanted []int, rows [][]cell) error {
	const undefinedColumn = "42703"
	l, key := g.tables.listing.Load().all[t.oid], t.ownKey()
	if key == nil {
		name := t.columns[wanted[0]].Name
		return g.tables.options.Losses.Check(connect.Loss{Table: t.String(), Column: name,
			Cause:  "this generated column can neither be computed nor looked up without a key, so changes would have null",
			Remedy: "add a primary key, put it in column.exclude.list"})
	}
	if l == nil || slices.ContainsFunc(key, func(i int) bool { return t.columns[i].cast == "" }) {
		return nil
	}
	var keys [][]string
	byKey := map[string][][]cell{}
	for _, row := range rows {
		if texts := keyTexts(key, row); texts != nil {
			keys = append(keys, texts)
			byKey[hashRow(key, row)] = append(byKey[hashRow(key, row)], row)
		}
	}
	if keys == nil {
		return nil
	}
	query := l.query(t, key).among(keys...).only(slices.Concat(key, wanted))
	present, _, err := g.db.queryRows(ctx, query.sql(), query.args, math.MaxInt)
	for _, now := range present {
		for _, row := range byKey[hashRow(key, now)] {
			for _, i := range wanted {
				row[i] = now[i]
			}
		}
	}
	if code := postgres.SQLState(err); code == undefinedTable || code == undefinedColumn {
		return nil
	}
	return err
}
