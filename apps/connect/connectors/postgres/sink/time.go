package sink

import (
	"bytes"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// appendInteger appends a number, or the time that it stands for by its logical type.
func (e encoder) appendInteger(dst []byte, c *column, name string, n int64) ([]byte, error) {
	if isTimeType(c.kind) {
		if name == "" && e.HasUnits {
			var err error
			name, err = e.TimeType(c.kind, c.modifier, n)
			if err != nil {
				return nil, err
			}
		}
		if dbsink.LogicalType(name) == "" {
			return nil, dbsink.ErrNoUnit
		}
	}
	return dbsink.AppendTime(dst, name, n), nil
}

// dropsExact reports whether a field keeps the value that MySQL's source has put in place of a zero
// date, which PostgreSQL lacks.
func (e encoder) dropsExact(c *column, f *dbsink.Field) bool {
	return isTimeType(c.kind) && !e.isKey && bytes.HasPrefix(f.Exact, []byte("0000-00-00")) && e.IsFromMySQL()
}
