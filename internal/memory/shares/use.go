package shares

import (
	"cmp"
	"slices"
)

// holdersMax is how many holders a Use names.
const holdersMax = 3

// Use is how much of a share is in use.
type Use struct {
	Share           *Share
	Bytes, BytesMax int64
	// Waits counts how often clients were delayed or refused for lack of room, since the start.
	Waits int64
	// Holders hold most of it, the largest first.
	Holders []Holder
}

// HolderKind is the type of a Holder.
type HolderKind string

// The kinds of holders.
const (
	Host  HolderKind = "host"
	Topic HolderKind = "topic"
	Group HolderKind = "group"
	// Reader is a connector, a group of the SDK, or a command.
	Reader HolderKind = "reader"
)

// Holder is somebody who fills a share.
type Holder struct {
	Kind  HolderKind
	Name  string
	Bytes int64
}

// Largest returns the holders for a Use, from the bytes that each name holds.
func Largest(kind HolderKind, held map[string]int64) (all []Holder) {
	for name, bytes := range held {
		all = append(all, Holder{kind, name, bytes})
	}
	slices.SortFunc(all, func(a, b Holder) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
	return all[:min(len(all), holdersMax)]
}
