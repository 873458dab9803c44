package iceberg

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// offsetsPrefix, the branch, a dot and the connector's name make the key of its offsets.
	offsetsPrefix = "troupe.offsets."
	// writerProperty has the name of the only connector that may write a table in a directory.
	writerProperty = "troupe.writer"

	// Longer offsets than summaryBytesMax are in the header of the manifest list.
	// The summary then has inHeader. Every version of the metadata repeats all summaries.
	summaryBytesMax = 512
	inHeader        = "in the manifest list"
)

var errOffsetsChanged = errors.New("its offsets have changed, through another task or a rollback")

// offsets are those of a connector in a branch, and a stored format. They are a table property,
// which outlasts snapshots. Each snapshot has a copy, which a rollback returns to.
type offsets struct {
	// Snapshot and Sequence identify the commit, and TimeMS is its time.
	Snapshot int64  `json:"snapshot"`
	Sequence int64  `json:"sequence"`
	TimeMS   int64  `json:"time"`
	Marks    []mark `json:"marks"`
	// FoundRows is set if the table had rows before the first of these commits, and no rollback has
	// followed. A partition without a mark can then have rows.
	FoundRows bool `json:"foundRows,omitempty"`
	// Sharing shows whether connectors of other names may append the same records.
	Sharing string `json:"sharing,omitempty"`
	// EmptyMS is the time of the last commit that found no rows. Older marks of other names are void.
	EmptyMS int64 `json:"empty,omitempty"`

	// undone has the marks of the property, if the table's history lacks their commit.
	undone []mark
	// isRolledBack is set if the history proves that the rows of the undone commits are gone.
	isRolledBack bool
	// hasRows is set if the table has data files.
	hasRows bool
	// others has the offsets of other connectors, by name.
	others map[string]offsets
}

// mark is the offset after the last record of a partition that has changed a table.
type mark struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Lineage   string `json:"lineage"`
	Next      int64  `json:"next"`
	Checksum  uint32 `json:"checksum"`
	// Workers stands for their group and cluster. Others can run a connector of the same name.
	Workers string `json:"workers"`
	// Run is new each time that a task is opened. It shows whose commit was applied.
	Run string `json:"run"`
	// HasOtherKeys is set once a record's key has differed from the ID of its row.
	HasOtherKeys bool `json:"otherKeys,omitempty"`
	// Partitions is their number in the topic, if the record has replaced or deleted rows.
	Partitions int32 `json:"partitions,omitempty"`
}

type marks map[connect.Partition]mark

func (m mark) from() connect.Partition { return connect.Partition{Topic: m.Topic, Number: m.Partition} }

func parseOffsets(key, stored string) (o offsets, err error) {
	if err := json.Unmarshal([]byte(stored), &o); err != nil {
		return o, fmt.Errorf("its property %s is damaged: %w", key, err)
	}
	return o, nil
}

// readOffsets returns the offsets that hold for the rows of a table.
func readOffsets(ctx context.Context, t *table.Table, key string) (offsets, error) {
	m := t.Metadata()
	latest, err := parseOffsets(key, cmp.Or(m.Properties[key], "{}"))
	if err != nil || (latest.Snapshot != 0 && !table.IsUndone(m, t.Snapshot(), latest.Snapshot, latest.Sequence)) {
		return latest, err
	}
	line := table.Ancestors(m, t.Snapshot())
	own := slices.IndexFunc(line, func(s *spec.Snapshot) bool { return s.Summary[key] != "" })
	if own < 0 {
		return offsets{undone: latest.Marks, isRolledBack: table.SharesFirst(m, line, latest.Snapshot)}, nil
	}
	stored := line[own].Summary[key]
	if stored == inHeader {
		stored, err = t.ListHeader(ctx, line[own], key)
		if err != nil || stored == "" { // a copy of the table can have rewritten the file
			return offsets{undone: latest.Marks}, err
		}
	}
	earlier, err := parseOffsets(key, stored)
	earlier.isRolledBack = true
	return earlier, err
}

// foundRows returns FoundRows for the next commit.
func (o offsets) foundRows() bool {
	return !o.isRolledBack && (o.FoundRows || (o.Marks == nil && o.hasRows))
}

// addTo stores the offsets with a commit.
func (o offsets) addTo(c *table.Change, key string) {
	encoded, _ := json.Marshal(o)
	c.Properties = map[string]string{key: string(encoded)}
	c.Summary = maps.Clone(c.Properties)
	if len(encoded) > summaryBytesMax {
		c.ListHeader = c.Summary
		c.Summary = map[string]string{key: inHeader}
	}
}

// of returns the marks that hold for a task. Those of other lineages are void.
func (o offsets) of(at places) marks {
	own := marks{}
	for _, m := range o.Marks {
		if p := at[m.from()]; p != nil && p.lineage == m.Lineage {
			own[m.from()] = m
		}
	}
	return own
}

// with returns all marks after a task's commit.
func (o offsets) with(own marks) []mark {
	all := slices.DeleteFunc(slices.Clone(o.Marks), func(old mark) bool {
		m, has := own[old.from()]
		return has && (m.Lineage == old.Lineage || m.Workers == old.Workers)
	})
	all = slices.AppendSeq(all, maps.Values(own))
	slices.SortFunc(all, func(a, b mark) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}
