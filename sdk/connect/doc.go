// Package connect is the framework for connectors, which copy data between Kafka topics and other
// systems. It has what a connector is written with, and does no input or output of its own.
//
// A [Connector] describes its settings, and opens a [Source] or a [Sink] for each task. Package
// worker runs the tasks with any Kafka broker. It converts and transforms their records, keeps
// their offsets, and opens a task again after any error.
//
// A source gets exactly-once delivery by returning its offsets with its records: both are written
// in one transaction. A sink gets it by storing the offsets of Flush together with its data.
//
// # Rules for connectors
//
// A source must acknowledge to the other system only in the Done of a [Batch]. A replaced task
// cannot commit but may still run, so a sink must keep it from doing harm.
//
// A sink that stores offsets in its own system calls SinkTask.Verify to fail after the brokers have
// lost records, or SinkTask.Rewind to continue after a failover. SinkTask.OrderKeys requests key
// order.
package connect
