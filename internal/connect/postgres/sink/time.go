package sink

import "github.com/troupe-broker/troupe/internal/connect/dbsink"

// appendInteger appends a number, or the time that it stands for by its logical type.
func (e encoder) appendInteger(dst []byte, c *column, name string, n int64) ([]byte, error) {
	if isTimeType(c.kind) {
		if name == "" && e.HasUnits {
			name = e.TimeType(c.kind, c.modifier)
		}
		if dbsink.LogicalType(name) == "" {
			return nil, dbsink.ErrNoUnit
		}
	}
	return dbsink.AppendTime(dst, name, n), nil
}
