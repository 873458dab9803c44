package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// recordStates are the values of --state, separated by bars.
const recordStates = "ready|delayed|blocked|in_flight|dead"

// peekedBytes is how much of a key or a value the table shows.
const peekedBytes = 60

func newQueuePeek() *cobra.Command {
	var b clientFlags
	var o admin.PeekOptions
	c := b.attach(&cobra.Command{
		Use: "peek GROUP", Short: "Show the unfinished records of a share group without consuming them", Args: cobra.ExactArgs(1),
		Long: `Show the unfinished records of a share group by partition and offset. Peeking does not lock records or count as a delivery.

UNTIL is when a delay, a backoff or a lock ends. A dead record is listed only until it is dead-lettered: 'troupe consume' shows the
dead-letter topic. The table truncates keys and values, and --json has whole records with their headers.
The first three columns name a job for 'troupe queue cancel' and 'troupe queue retry'.

Kafka does not report record states, so with Kafka the command shows the records from the start offsets on, of which some may be finished.`,
		Example: `  troupe queue peek workers
  troupe queue peek workers --state delayed --count 100
  troupe queue peek workers --topic jobs/3 --from 5000 --json`,
		RunE: func(c *cobra.Command, args []string) (err error) {
			switch {
			case o.State != "" && !slices.Contains(strings.Split(recordStates, "|"), string(o.State)):
				return usagef("--state %s: write %s", o.State, strings.ReplaceAll(recordStates, "|", ", "))
			case o.Count < 1 || o.Count > admin.PeekCountMax:
				return usagef("--count takes 1 to %d: continue with --topic TOPIC/PARTITION and --from", admin.PeekCountMax)
			case o.Topic != "":
				o.Topic, o.Partitions, err = withPartition(o.Topic, nil)
			}
			if err != nil {
				return err
			}
			if !b.json {
				o.ClipBytes = 2 * peekedBytes
			}
			return b.withOperator(c.Context(), func(a *admin.Client) error {
				records, err := a.PeekQueue(c.Context(), args[0], o)
				if records == nil {
					return err
				}
				return errors.Join(err, printPeeked(c, &b.printer, records))
			})
		},
	})
	f := c.Flags()
	f.StringVar(&o.Topic, "topic", "", "only this `topic`, or a partition of it, like jobs/3")
	f.StringVar((*string)(&o.State), "state", "", "only records in this `state`: "+strings.ReplaceAll(recordStates, "|", ", "))
	f.Int64Var(&o.From, "from", 0, "begin at this `offset`")
	f.IntVarP(&o.Count, "count", "n", 20, "maximum number of records, split evenly across partitions")
	return c
}

// peekedRecord is a record with its state. Priority and Deliveries are nil on Kafka.
type peekedRecord struct {
	recordfile.Record
	ID         string            `json:"id"`
	State      admin.RecordState `json:"state,omitempty"`
	Priority   *int              `json:"priority"`
	Deliveries *int              `json:"deliveries"`
	Until      time.Time         `json:"until,omitzero"`
	Member     string            `json:"member,omitempty"`
	// Problem is why the record cannot be read.
	Problem string `json:"problem,omitempty"`
}

// printPeeked returns the error of the first record that cannot be read.
func printPeeked(c *cobra.Command, p *printer, records []admin.QueuedRecord) (unread error) {
	rows := make([]peekedRecord, len(records))
	for i, r := range records {
		rows[i] = peekedRecord{
			Record: recordfile.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: -1},
			ID:     r.ID().String(), State: r.State, Until: r.Until.UTC(), Member: r.Member, Problem: problemText(r.Err)}
		if r.State != "" {
			rows[i].Priority = &r.Priority
			rows[i].Deliveries = &r.Deliveries
		}
		if r.Record != nil {
			rows[i].Record = recordfile.RecordOf(r.Record, recordfile.Decoded{}, recordfile.Decoded{})
		} else if unread == nil {
			unread = fmt.Errorf("offset %d of %s/%d cannot be read: %w", r.Offset, r.Topic, r.Partition, r.Err)
		}
	}
	return errors.Join(unread, p.print(c.OutOrStdout(), rows, "TOPIC PARTITION OFFSET STATE PRIORITY DELIVERIES UNTIL KEY VALUE", func(row func(...any)) {
		for i, r := range rows {
			until, key, value := "-", "", ""
			if !r.Until.IsZero() {
				until = r.Until.Format(time.RFC3339)
			}
			if read := records[i].Record; read != nil {
				key, value = text.Clip(string(read.Key), peekedBytes), text.Clip(string(read.Value), peekedBytes)
			}
			row(r.Topic, r.Partition, r.Offset, dash(string(r.State)), formatOrDash(r.Priority, "%d"), formatOrDash(r.Deliveries, "%d"), until,
				dash(key), dash(value))
		}
	}))
}
