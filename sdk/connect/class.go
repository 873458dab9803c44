package connect

import (
	"context"
	"log/slog"
)

// Class is a kind of converter, transform or predicate.
type Class[T any] struct {
	// Name is the class's name in the settings, and Aliases are further names. The part after the
	// last dot is accepted too.
	Name    string
	Aliases []string
	// Settings are named without their prefix, such as "transforms.mask.".
	Settings []Setting
	// IsComplete has the meaning that it has for a [JavaClass], where [Use.IsJava] is set.
	IsComplete bool
	// New returns an instance for a task, which calls it from one goroutine at a time. New makes no
	// connection. It returns errors of [Invalid], joined by errors.Join.
	New func(Use) (T, error)
}

// Use describes the context in which a converter, transform or predicate runs.
type Use struct {
	Config Config
	// IsKey is set for the converter of keys, and within a built-in transform of keys.
	IsKey bool
	// IsDefault is set for a converter that neither the connector nor the worker has named.
	IsDefault bool
	// IsSink is set if records go from a topic to a connector.
	IsSink bool
	// IsJava is set if the instance must behave as Java's class does. See [Config.JavaClass].
	IsJava bool
	// IsLossless asks a converter to keep the details that Java's converter drops in reading:
	// microseconds, whether a timestamp is an instant, and properties that a JSON Schema does not
	// list.
	IsLossless bool
	// Losses are the connector's.
	Losses *Losses
	// Log is the connector's logger.
	Log *slog.Logger
	// Directories are the directories in which the instance may read files.
	Directories Directories
}

// Converter turns keys or values into bytes and back. nil stays nil. An error counts as a bad
// record, unless it is [Unavailable] or a *[LossError].
type Converter interface {
	Encode(ctx context.Context, topic string, d Data) ([]byte, error)
	// Decode may keep data.
	Decode(ctx context.Context, topic string, data []byte, headers []Header) (Data, error)
}

// Transform changes a record, or drops it. It replaces keys, values and the slice of headers, and
// never changes what they refer to.
type Transform func(r *Record) (keep bool, err error)

// Predicate decides whether a transform applies to a record.
type Predicate func(r *Record) bool
