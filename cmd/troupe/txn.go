package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newTxn() *cobra.Command {
	return commandGroup("txn", "List, describe and abort transactions, and find hanging ones", `  troupe txn list --state Ongoing
  troupe txn hanging
  troupe txn end billing-0`,
		newTxnList(), newTxnDescribe(), newTxnHanging(), newTxnEnd(), newTxnAbort())
}

// txnRow is a transactional id in a list.
type txnRow struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	Producer    int64  `json:"producer_id"`
	Coordinator int32  `json:"coordinator"` // a node
}

func newTxnList() *cobra.Command {
	var b clientFlags
	var states []string
	var producers []int64
	var pattern string
	c := b.attach(&cobra.Command{
		Use: "list", Short: "List transactional ids with state, producer and coordinator", Args: cobra.NoArgs,
		Example: `  troupe txn list
  troupe txn list --state Ongoing --pattern 'billing-.*' --json`,
		RunE: connected(b.withAdmin, func(c *cobra.Command, a *kadm.Client, _ []string) error {
			listed, err := a.ListTransactionsByTxPattern(c.Context(), producers, states, pattern)
			if err != nil {
				return err
			}
			rows := []txnRow{}
			for _, l := range listed.Sorted() {
				rows = append(rows, txnRow{l.TxnID, l.State, l.ProducerID, l.Coordinator})
			}
			return b.print(c.OutOrStdout(), rows, "TRANSACTIONAL-ID STATE PRODUCER COORDINATOR", func(row func(...any)) {
				for _, r := range rows {
					row(r.ID, r.State, r.Producer, r.Coordinator)
				}
			})
		}),
	})
	c.Flags().StringSliceVar(&states, "state", nil, "only in these `states`: Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort")
	c.Flags().Int64SliceVar(&producers, "producer", nil, "only transactions with these producer `ids`")
	c.Flags().StringVar(&pattern, "pattern", "", "only transactional IDs that fully match this `regular expression`")
	return c
}

func newTxnDescribe() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "describe TRANSACTIONAL-ID...", Short: "Show transactional ids with producer, epoch, age and partitions", Args: cobra.MinimumNArgs(1),
		Example: `  troupe txn describe billing-0
  troupe txn describe billing-0 billing-1 --json`,
		RunE: connected(b.withAdmin, func(c *cobra.Command, a *kadm.Client, ids []string) error {
			described, err := a.DescribeTransactions(c.Context(), ids...)
			if err != nil {
				return err
			}
			sheets := []admin.Transaction{}
			bad := reportEach(c, ids, func(id string) error {
				d, ok := described[id]
				if !ok {
					return errors.New("the broker has not answered for it")
				}
				if d.Err == nil {
					sheets = append(sheets, newTxnDetails(d))
				}
				return d.Err
			})
			return cmp.Or(txnTable(c, &b.printer, sheets), bad)
		}),
	})
}

func newTxnDetails(d kadm.DescribedTransaction) admin.Transaction {
	s := admin.Transaction{ID: d.TxnID, State: d.State, Producer: d.ProducerID, Coordinator: d.Coordinator,
		Epoch: d.ProducerEpoch, TimeoutMillis: d.TimeoutMillis, Partitions: map[string][]int32{}}
	if d.StartTimestamp >= 0 {
		at := time.UnixMilli(d.StartTimestamp).UTC()
		s.Started = &at
	}
	for _, t := range d.Topics.Sorted() {
		s.Partitions[t.Topic] = t.Partitions
	}
	return s
}

func txnTable(c *cobra.Command, p *printer, sheets []admin.Transaction) error {
	return p.print(c.OutOrStdout(), sheets, "TRANSACTIONAL-ID STATE PRODUCER EPOCH COORDINATOR TIMEOUT STARTED PARTITIONS", func(row func(...any)) {
		for _, s := range sheets {
			started := "-"
			if s.Started != nil {
				started = s.Started.Format(time.RFC3339)
			}
			row(s.ID, s.State, s.Producer, s.Epoch, s.Coordinator, s.Timeout(), started, dash(formatPartitions(s.Partitions, ":")))
		}
	})
}

func newTxnHanging() *cobra.Command {
	var b clientFlags
	older := 15 * time.Minute
	c := b.attach(&cobra.Command{
		Use: "hanging [TOPIC...]", Short: "Find hanging transactions, which no coordinator will commit or abort",
		Long: `Find hanging transactions, which no coordinator will commit or abort. Consumers with read_committed
are blocked by them; troupe txn end --producer ends them. Without topics all topics are searched.`,
		Example: `  troupe txn hanging
  troupe txn hanging orders --older 1h --json`,
		RunE: connected(b.withOperator, func(c *cobra.Command, a *admin.Client, topics []string) error {
			rows, err := a.HangingTransactions(c.Context(), older, topics...)
			if err != nil {
				return err
			}
			return b.print(c.OutOrStdout(), rows, "TOPIC PARTITION START-OFFSET PRODUCER EPOCH LAST-WRITTEN", func(row func(...any)) {
				for _, r := range rows {
					row(r.Topic, r.Partition, r.StartOffset, r.Producer, r.Epoch, r.LastWritten.Format(time.RFC3339))
				}
			})
		}),
	})
	c.Flags().Var(when.Flag(&older, older), "older",
		"only transactions idle for this long; use at least the maximum transaction timeout")
	return c
}

func newTxnAbort() *cobra.Command {
	var b clientFlags
	var force bool
	start, producer := int64(-1), int64(-1)
	c := b.attach(&cobra.Command{
		Use: "abort TOPIC:PARTITION", Short: "Abort a transaction in one partition without its coordinator", Args: cobra.ExactArgs(1),
		Long: `Abort a transaction in one partition without its coordinator, as kafka-transactions.sh abort does. Use it only for what
troupe txn hanging shows: any other transaction is ended by its coordinator, and this command would abort only a part of it.`,
		Example: `  troupe txn abort orders:0 --start-offset 4711
  troupe txn abort orders:0 --producer 12`,
		RunE: func(c *cobra.Command, args []string) error {
			topic, index, err := parsePartition(args[0])
			if err != nil {
				return err
			}
			if (start < 0) == (producer < 0) {
				return usagef("say either --start-offset or --producer, as troupe txn hanging shows them")
			}
			return b.withOperator(c.Context(), func(a *admin.Client) error {
				open, err := a.OpenTransactions(c.Context(), map[string][]int32{topic: {index}})
				if err != nil {
					return err
				}
				i := slices.IndexFunc(open, func(r admin.TransactionPart) bool { return r.StartOffset == start || r.Producer == producer })
				if i < 0 {
					return fmt.Errorf("no such transaction is open in %s:%d: see 'troupe txn hanging %s --older 0s'", topic, index, topic)
				}
				err = a.AbortTransaction(c.Context(), open[i], admin.AbortOptions{Ongoing: true, Unknown: force})
				if errors.Is(err, admin.ErrUnknownOutcome) {
					return fmt.Errorf("%w: start the missing nodes, or use --force", err)
				}
				if err != nil {
					return err
				}
				printAborted(&b.printer, c.OutOrStdout(), open[i])
				return b.printJSON(c.OutOrStdout(), open[i])
			})
		},
	})
	c.Flags().Int64Var(&start, "start-offset", -1, "the `offset` at which the transaction began in the partition")
	c.Flags().Int64Var(&producer, "producer", -1, "the `id` of its producer")
	c.Flags().BoolVar(&force, "force", false, "abort even if the coordinator cannot be asked and may have decided to commit")
	return c
}
