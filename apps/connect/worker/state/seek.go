package state

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// SeekCommand returns the command that sets a sink's offsets. It names as many partitions as fit
// into a task's error that has a number of such commands. The next error has the rest.
func SeekCommand(group string, to map[connect.Partition]int64, commands int) string {
	const bytesMax = 2800
	command := "troupe group seek " + text.Quote(group)
	for _, p := range slices.SortedFunc(maps.Keys(to), ComparePartitions) {
		if len(command) < bytesMax/commands {
			command += fmt.Sprintf(" %s:%d=%d", p.Topic, p.Number, to[p])
		}
	}
	return command
}

// RepeatError stops a sink whose table has got its next records from another connector, up to ends.
func RepeatError(t *connect.SinkTask, other string, ends map[connect.Partition]int64) error {
	return fmt.Errorf("it has rows, and the connector %.200q has written the same offsets to a table of this name. "+
		"To write the records anyway, empty the table or set rename.check=false. If the table has all of them, "+
		"stop both connectors, and resume this one after: %s", other, SeekCommand(t.OffsetsGroup, ends, 1))
}

// ReportRepeated replaces [RepeatError] for a sink that continues.
func ReportRepeated(t *connect.SinkTask, table, other string) {
	t.Report("repeated rows", fmt.Sprintf("%s may also have these records from the connector %.200q: "+
		"if that is wanted or impossible, set rename.check=false", text.Escape(table), other))
}
