package message

// StreamRoom is published by a stream that serves clients. Its partition reads it, so that a stream
// with discard new refuses Kafka's producers too.
type StreamRoom interface {
	// Fits reports whether the stream has room for so many more messages and bytes.
	Fits(messages, bytes int64) bool
}
