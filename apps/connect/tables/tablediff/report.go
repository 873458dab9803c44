package tablediff

import "slices"

// Result is the outcome for a table.
type Result string

// The results. A Missing table has no copy, and a Dropped table has left the source during the run.
const (
	Equal   Result = "equal"
	Differs Result = "differs"
	Missing Result = "missing"
	Dropped Result = "dropped"
	Failed  Result = "failed"
)

// Report is the output of --json, which scripts read.
type Report struct {
	Source  string         `json:"source"`
	Target  string         `json:"target"`
	IsEqual bool           `json:"equal"`
	Tables  []*TableReport `json:"tables"`
	// LeftOut has no part in IsEqual.
	LeftOut []Omission `json:"left_out,omitempty"`
}

// TableReport has the differences of a table. Missing things are only in the source, and extra
// things only in the target.
type TableReport struct {
	Table  string `json:"table"`
	Copy   string `json:"copy"`
	Result Result `json:"result"`
	Error  string `json:"error,omitempty"`
	// Key names the columns by which rows were paired.
	Key []string `json:"key,omitempty"`
	// SourceRows and TargetRows are the counts of the first reading.
	SourceRows int64 `json:"source_rows"`
	TargetRows int64 `json:"target_rows"`
	Missing    Rows  `json:"missing"`
	Extra      Rows  `json:"extra"`
	Different  Rows  `json:"different"`
	// ChangingRows counts the rows with a value that both sides changed too often for a comparison.
	ChangingRows   int64    `json:"changing_rows"`
	MissingColumns []string `json:"missing_columns,omitempty"`
	ExtraColumns   []string `json:"extra_columns,omitempty"`
	// SkippedColumns are PostgreSQL's generated columns that the copy lacks.
	SkippedColumns []string `json:"skipped_columns,omitempty"`
	// InvisibleColumns are missing in the copy, and SELECT * does not show them in the source.
	InvisibleColumns []string `json:"invisible_columns,omitempty"`
	// DifferentColumns counts the different rows by column.
	DifferentColumns map[string]int64 `json:"different_columns,omitempty"`
}

// Rows counts the rows with one kind of difference, and names some.
type Rows struct {
	Count   int64    `json:"count"`
	Samples []Sample `json:"samples,omitempty"`
}

// Sample is a row. A nil value is NULL.
type Sample struct {
	Key map[string]*string `json:"key"`
	// Count exceeds 1 for repeated rows.
	Count   int64    `json:"count"`
	Columns []Values `json:"columns,omitempty"`
}

// Values are the two values of a column.
type Values struct {
	Name   string  `json:"name"`
	Source *string `json:"source"`
	Target *string `json:"target"`
}

func (r *Report) count(results ...Result) (n int) {
	for _, t := range r.Tables {
		if slices.Contains(results, t.Result) {
			n++
		}
	}
	return n
}

func (t *TableReport) conclude(l *layout) {
	t.Key = l.names[:l.keys]
	t.MissingColumns = l.missing
	t.ExtraColumns = l.extra
	t.SkippedColumns = l.unsent
	t.InvisibleColumns = l.invisible
	switch {
	case l.tables[target] == nil:
		t.Result = Missing
	case l.differs(), t.Missing.Count+t.Extra.Count+t.Different.Count > 0:
		t.Result = Differs
	default:
		t.Result = Equal
	}
}
