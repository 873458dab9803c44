package topics

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func isTiered(t *admin.Topic) bool { return t.Tiers() != nil }

// remoteSizeOf returns a partition's bytes in the object store; -1 if it has no tiers.
func remoteSizeOf(l *admin.Log) int64 {
	if l.Tiers == nil {
		return -1
	}
	return l.Tiers.Remote
}

func remoteSize(t *admin.Topic) web.Cell { return total(t, remoteSizeOf, web.Bytes) }

// withTiers splits the column of sizes into one for each tier.
func withTiers[T any](columns []web.Column[T], remote func(T) web.Cell) []web.Column[T] {
	at := slices.IndexFunc(columns, func(c web.Column[T]) bool { return c.Name == "Size" })
	columns[at].Name = "On disk"
	return slices.Insert(columns, at+1, web.Column[T]{Name: "Remote size", Numeric: true, Minor: true, Cell: remote})
}
