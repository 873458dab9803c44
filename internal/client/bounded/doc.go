// Package bounded keeps the records that a client program holds within its memory limit. It is no
// stable API.
//
// Brokers limit a fetch by its compressed bytes, which can be a hundredth of the decoded records.
// So every reader of the process has an equal part of shares.Readers, counted in decoded bytes. It
// asks for as many bytes as have lately decoded to a third of that part. If a response decodes to
// more, the reader leaves its last batches to the next fetch.
//
// A [Reader] is for code that sends its own fetches, and a [Consumer] for one of franz-go. Each
// response yields a batch, however large. Consumers therefore also count what they hold, and take
// turns when it exceeds the share.
package bounded
