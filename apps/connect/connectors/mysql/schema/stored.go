package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// storedVersion is that of the offsets. A worker refuses a definition of another version.
const storedVersion = 1

// NewHistory restores the definitions among a connector's offsets. prefix is its topic.prefix.
//
// It forgets the databases that are no longer followed, since it will miss their DDL.
func NewHistory(s *Server, prefix string, follows func(database string) bool, stored []connect.Offset,
) (*History, error) {
	h := &History{server: s, prefix: prefix, follows: follows, tables: map[Name]*Table{}, changed: map[Name]bool{}}
	for _, o := range stored {
		if !IsOffset(o) || o.Position == nil || o.Partition.Text("server") != prefix {
			continue
		}
		t, err := readOffset(o)
		if err != nil {
			return nil, err
		}
		key := Name{o.Partition.Text("database"), o.Partition.Text("table")}
		if key == s.key(t.Name) && follows(t.Name.Database) {
			h.tables[key] = t
		} else {
			h.changed[key] = true
			h.Put(t)
		}
	}
	return h, nil
}

// Offsets returns the definitions that have changed since the last call. They must be committed
// together with the position in the log.
func (h *History) Offsets() (offsets []connect.Offset) {
	if len(h.changed) == 0 {
		return nil
	}
	for _, key := range slices.SortedFunc(maps.Keys(h.changed), compareNames) {
		o := connect.Offset{Partition: connect.Fields{"server": h.prefix, "database": key.Database, "table": key.Table}}
		if t := h.tables[key]; t != nil {
			stored := storedTable{Table: *t}
			if t.Name != key {
				stored.Spelling = &t.Name
			}
			definition, _ := json.Marshal(stored)
			o.Position = connect.Fields{"version": storedVersion, "definition": json.RawMessage(definition)}
		}
		offsets = append(offsets, o)
	}
	clear(h.changed)
	return offsets
}

type storedTable struct {
	Table
	// Spelling is the name if the partition has it in another case.
	Spelling *Name `json:"spelling,omitempty"`
}

// IsOffset reports whether an offset is that of a definition.
func IsOffset(o connect.Offset) bool {
	return len(o.Partition) == 3 && o.Partition["database"] != nil && o.Partition["table"] != nil
}

// CheckOffset validates the offset of a definition.
func CheckOffset(o connect.Offset) (err error) {
	if o.Position != nil {
		_, err = readOffset(o)
	}
	return err
}

func readOffset(o connect.Offset) (*Table, error) {
	name := Name{o.Partition.Text("database"), o.Partition.Text("table")}
	if version := o.Position.Int("version"); version != storedVersion {
		return nil, fmt.Errorf("the stored definition of %s has version %d, and this worker reads version %d",
			name, version, storedVersion)
	}
	var stored storedTable
	definition, _ := json.Marshal(o.Position["definition"])
	err := json.Unmarshal(definition, &stored)
	if err == nil && name.Table != "" {
		err = stored.check()
	}
	if err != nil {
		return nil, fmt.Errorf("the stored definition of %s is invalid: %w", name, err)
	}
	stored.Name = name
	if stored.Spelling != nil {
		stored.Name = *stored.Spelling
	}
	return &stored.Table, nil
}

// check holds what the users of a definition rely on.
func (t *Table) check() error {
	switch {
	case t.Unknown != "" || t.IsSequence:
		return nil
	case len(t.Columns) == 0 || len(t.Columns) > itemsMax:
		return errors.New("it has no columns, or too many")
	}
	seen := map[string]bool{"": true}
	for _, c := range t.Columns {
		switch {
		case seen[strings.ToLower(c.Name)]:
			return fmt.Errorf("it has the column %.64q twice", c.Name)
		case c.isText() && c.Charset == "":
			return fmt.Errorf("the character set of its column %.64q is not known", c.Name)
		case c.hasLabels() && len(c.Labels) == 0:
			return fmt.Errorf("the labels of its column %.64q are not known", c.Name)
		case !utf8.ValidString(c.Name + strings.Join(c.Labels, ",")):
			return fmt.Errorf("the name or a label of its column %.64q is not UTF-8", c.Name)
		case c.Length < 0 || c.Length > 65535 || c.Scale < 0 || c.Scale > 38:
			return fmt.Errorf("its column %.64q has an impossible size", c.Name)
		}
		seen[strings.ToLower(c.Name)] = true
	}
	for _, name := range slices.Concat(t.Key, t.PrimaryKey()) {
		if t.Position(name) < 0 {
			return fmt.Errorf("it lacks the column %.64q of its key", name)
		}
	}
	return nil
}
