// Package streams processes streams of records with state, exactly once, on any Kafka broker. A
// Topology describes the steps. An App runs them, and further copies of it share the work. A Driver
// runs them in a test, without a broker or a clock.
//
//	t := streams.NewTopology()
//	words := streams.From(t, "words", sdk.String(), sdk.String())
//	streams.Count(streams.GroupByKey(words), "counts").Stream().To("word-counts")
//	app, err := streams.NewApp(client, "word-count", t, streams.Config{})
//	...
//	err = app.Run(ctx)
//
// Steps that keep the types are methods, and the others are functions. A step that makes a new type
// takes its codec. Functions of steps can be called from several goroutines, and again for the same
// record after a failure.
//
// docs/develop/streams.md shows how to use it.
//
// # Time
//
// Event times and the durations of windows are whole milliseconds. Stream time is the largest event
// time that a task has seen. For a window or join, only records that reach that step advance it. It
// is stored, so a restart never reopens a window.
//
// With Config.IdleTimeout, the last window of a quiet input closes after the timeout, the rest of
// its length and the grace. An outage of the brokers does not count towards the timeout. A delayed
// producer does, so its records can be late.
//
// The results of OnClose and of left and outer joins of streams lag behind stream time. IdleTimeout
// closes a downstream window in the same task later by as long as those steps can hold a result. It
// does not move the history of a versioned table.
//
// After a repartition, records in any of its partitions advance timers and Expire, within about a
// second. Ticks, repeating timers and OnClose need a later record in their own task, as do all
// steps without a repartition before them.
//
// # Order
//
// A task processes the records of its inputs in the order of their event times. At equal times
// tables go first, and then the lower partition. Lookups, aggregates, stores, timers and Expire see
// the same order as they would with a single partition. A quiet input adds up to about 200 ms of
// latency to a join, and an input without a leader stops its task.
//
// After a repartition, records wait until they can be processed in the order of event time. Count,
// CountRows, AggregateRows and the joins other than JoinTable have the same final results in any
// order, so their records are not held back. Their windows still close only when the slowest
// upstream task has caught up, so they may include a record that is out of order by more than the
// grace period. An aggregate of a stream with DeleteIf always waits.
//
// Downstream steps do not wait for the open windows and timers of a task without input. Those
// results can come after later ones of other tasks. The next step that depends on time counts them
// as late, or reports them as below. Partitions that are added to a single-partition input while
// the application runs are noticed up to 10 s late.
//
// An application finds the applications that write its inputs, and waits for their tasks. If
// several tasks write a topic, each record has the header troupe-order for that. If applications
// form a loop, none waits for the one that writes back to a topic that it reads.
//
// Results can differ between runs in these cases, each of which is logged once:
//
//   - A record arrives after later ones of other partitions were processed. Let producers write
//     without delay, or use windows or JoinVersioned, which have a grace period.
//   - After a repartition or another application, a record misses some of its windows, the wait of
//     a left or outer join, or the history of a versioned table. Make the grace period or the
//     history longer.
//   - After a repartition or another application, a version arrives after records of a later time
//     were joined. Write versions without delay.
//   - A partition is more than a minute out of order, before JoinTable, Expire or a processor with
//     state. Write it in the order of event time.
//   - A step combines an input with a repartition that this input feeds. The input cannot wait for
//     its own results. Pass it through Repartition before that step.
//   - Another application writes the updates of a count or a join that did not wait. Set
//     Config.Ordered there.
//   - Another application has input left, and has had no running instance for 30 s. The reader
//     continues without it. Start it, or reset it if it is gone for good.
//   - A record joins a row of a global table that was written after its time. Use Repartition and
//     JoinTable.
//   - A processor uses WallClock for a record that is more than a minute old. Use EventClock.
//
// # Keys of a schema registry
//
// Tables, global tables, aggregates, joins and stores take keys with the codecs of package schema,
// and compare them by their Go values. Queries take that value too. A topic whose keys reach a step
// with state passes through the repartition TOPIC-by-key.
//
// If a global table finds a key in several partitions, the record with the latest timestamp wins.
// If the type of its keys changes, it reads its topic again.
//
// To writes keys with the id of the output's subject, to the partition that Java would choose.
//
// # State
//
// Stores are in Pebble. With the default GOGC, the process grows by about 1.5 times Config.Memory.
// Two minimums apply even if they exceed that setting: each task with stores takes about 1 MiB and
// 8 open files, and each partition that is read holds up to two whole batches, of up to 1 MB with
// most producers.
//
// A task's local stores are deleted once it has been on another copy for 10 minutes. While the disk
// is full, queries of a task fail. Standbys are never queried. Queries between copies use only http
// and https, and a copy with an https address sends nothing over http.
//
// App.Run returns an error with the remedy if a store changes its kind or the codec of its keys, or
// if a new store would lack earlier rows. It does the same after a change of the table and the
// steps that come before GroupRows, or before a join of tables that has rows.
//
// # Codecs of stores
//
// App.Run fails if the codec of a store or a repartition cannot round-trip its type: for a value in
// an unexported field, a type that changes in an any, a channel, or a value that cannot be decoded
// again. A copy checks the first 1,000 values, and then a sample. Tag a field that needs no storing
// with json:"-".
//
// It also fails before an aggregate or a processor updates a row with a field that its type lacks.
// That check covers each row in JSON, MessagePack or a codec of package schema. Protobuf keeps such
// fields. Topology.AllowLossyCodec accepts both kinds of loss.
//
// # Dead letters
//
// Dead letters are a part of the transaction. One for a result, such as a closed window or the
// change of a group, names no topic. While a codec's schema registry is down, the task waits,
// whatever Config.Retries is.
//
// App.Health fails while all recent records of an input or results of a store were dead-lettered.
// That clears with the next one that succeeds.
//
// App.Run returns an error if a topic refuses a dead letter or a late record that cannot be
// shortened to fit, or a record for another reason than its size, time or missing key.
//
// # Limits
//
//   - A record is in at most 10,000 hopping windows.
//   - A task's offset metadata lists the upstream tasks whose records it is holding back for
//     ordering. With more than about 400 of those, raise the brokers' offset.metadata.max.bytes.
//   - A transaction must finish within 10 s. Over a slow link, transactions shrink until they fit.
package streams
