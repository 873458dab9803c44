package capture

import (
	"context"

	core "github.com/troupe-broker/troupe/internal/connect/capture"
	"github.com/troupe-broker/troupe/internal/connect/mysql/schema"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The connector is not listed until snapshots and validation have replaced this file.

type (
	view          struct{}
	snapshotState struct{}
	border        struct{}
	window        struct{}
)

func check(context.Context, *connect.Task) error           { return nil }
func (s *source) needsSnapshot() bool                      { return false }
func (s *source) planSnapshot([]schema.Name)               {}
func (s *source) noteTableChange(_, _ schema.Name)         {}
func (s *source) noteRow(*table, []core.Cell, []core.Cell) {}
func (s *source) reportIncremental(string)                 {}
func (s *source) readSnapshots(context.Context) error      { return nil }
func (s *source) stepIncremental(context.Context) error    { return nil }
func (s *source) reportFindings(context.Context) error     { return nil }
func (s *source) keepRead(_ context.Context, _ *table, b, a []core.Cell) (_, _ []core.Cell, _ bool, _ error) {
	return b, a, false, nil
}
func (s *source) closeView()                     {}
func (s *source) noteCascades(*schema.Statement) {}
