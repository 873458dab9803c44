package sink

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// standIn returns the literal for a NOT NULL column whose value is unknown, or "" if there is none.
func (c *column) standIn() string {
	switch {
	case c.isArray:
		return "'{}'"
	case c.kind == "json", c.kind == "jsonb":
		return `'"` + cdc.Unavailable + `"'`
	case c.kind == "hstore":
		return "''"
	case slices.Contains([]string{"text", "varchar", "bpchar", "citext", "bytea", "xml", "tsvector"}, c.kind):
		return "'" + cdc.Unavailable + "'"
	}
	return ""
}

func (s *shape) StandIn(field int) []byte {
	c := s.slots[field]
	if c == nil {
		return nil
	}
	if literal := c.standIn(); strings.Contains(literal, cdc.Unavailable) || (literal != "" && c.isRequired) {
		return []byte(strings.Trim(literal, "'"))
	}
	return nil
}

func (s *shape) Incomplete() *dbsink.Shape {
	incomplete := *s
	incomplete.Op = dbsink.OpIncomplete
	incomplete.Writer = &incomplete
	incomplete.writeSQL()
	return &incomplete.Shape
}
