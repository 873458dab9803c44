// Package differential sends random Produce requests and reads back the acknowledged records. The
// batches are valid, unusual or broken, in all message formats, and are encoded by other libraries
// than Troupe's. Clients of other projects read them, as clients of today's Kafka and of old
// versions. Every acknowledged record must come back unchanged at the acknowledged offset, and
// there must be no other records.
//
//	go test -tags integration ./tests/differential                      as in CI
//	go test -tags integration ./tests/differential -seeds 100           more seeds
//	go test -tags integration ./tests/differential -broker HOST:PORT    another broker, such as Kafka
//
// The expected result of each kind of batch was observed on Apache Kafka 4.3.1. For message formats
// 0 and 1 it was observed on 3.9.1, the last line that served them. A comment marks each kind that
// Troupe treats differently on purpose.
package differential
