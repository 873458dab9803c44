// Package restart counts what a node's logs would cost after a crash, and what they cost now.
//
// The work is spread over all replicas, so they share two ledgers with the broker actor. Scans has
// the bytes that a start would read, and Recovery the logs that are being opened. Both are safe for
// concurrent use, and read no clock.
package restart

import "cmp"

// Limits bound a restart. Zero values stand for the defaults; the simulator needs smaller ones.
type Limits struct {
	// ScanBytes is the node's budget: how much of its logs a start may have to read for lack of
	// snapshots; 128 MiB by default.
	ScanBytes int64 `json:",omitempty"`
	// Opens is how many logs are opened at a time; 16 by default. That keeps a disk busy, and leaves
	// workers and room in the disk's queue for syncs and probes.
	Opens int `json:",omitempty"`
}

// QuietBytes takes the place of ScanBytes while the node has operations to spare.
func (l Limits) QuietBytes() int64 { return l.ScanBytes / 8 }

// GrainBytes is the unit in which Scans counts. A disk reads less than that in about the time of
// the one operation that opening the log takes anyway.
func (l Limits) GrainBytes() int64 { return max(l.ScanBytes/2048, 1) }

// Node has the ledgers of one node.
type Node struct {
	Limits   Limits
	Scans    Scans
	Recovery Recovery
}

// New returns empty ledgers.
func New(l Limits) *Node {
	l = Limits{ScanBytes: cmp.Or(l.ScanBytes, 128<<20), Opens: cmp.Or(l.Opens, 16)}
	return &Node{Limits: l, Scans: Scans{quietBytes: l.QuietBytes()}, Recovery: Recovery{opensMax: l.Opens}}
}
