package cdc

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// CopyMarks gives the copy of a column its unit and its mark as unchanged. An exact value is not
// copied, since [Original.Scrub] would not find it after a mask.
func CopyMarks(r *connect.Record, from, to string) {
	c := Parse(r)
	if c.hasRows { // an envelope's fields are no columns
		return
	}
	for _, prefix := range [...]string{unchangedHeader, unitHeader} {
		if c.has(prefix, to) {
			dropHeaders(r, prefix+to)
		}
		if c.has(prefix, from) {
			r.Headers = append(slices.Clip(r.Headers), connect.Header{Key: prefix + to, Value: c.header(prefix, from)})
		}
	}
}
