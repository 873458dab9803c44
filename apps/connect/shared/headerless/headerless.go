// Package headerless checks the records of sinks that write a value as it is, without its headers.
package headerless

import (
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Check asks the task's [connect.Losses] about each column whose exact value would be lost.
// In a whole change event, Debezium's placeholder is no loss: it means that a value is unchanged.
func Check(t *connect.Task, r *connect.Record) error {
	return cdc.CheckColumns(t, r, func(column string) bool {
		event := cdc.Parse(r)
		field, _ := event.Row.Field(column)
		return event.IsEnvelope && cdc.IsPlaceholder(field.Value)
	})
}
