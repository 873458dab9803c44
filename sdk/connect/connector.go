package connect

import (
	"context"
	"hash/fnv"
	"log/slog"
)

// Connector is a kind of source or sink. It has OpenSource or OpenSink. All other functions can be
// nil.
type Connector struct {
	// Class is the connector's name in connector.class, and Aliases are further names. The part
	// after the last dot is accepted too, also without "Connector" at its end.
	Class   string
	Aliases []string
	// Settings are the connector's own settings. Any setting that neither it nor the framework has
	// is refused.
	Settings []Setting
	// Java has the Java classes that the connector can stand in for. It follows a class if
	// connector.class is that class's name, with or without its package, and is none of the
	// Aliases.
	Java []JavaClass
	// TasksMax is the number of tasks among which the connector can divide its work. 0 is one task
	// for a source, and any number for a sink.
	TasksMax int
	// IsAtLeastOnce marks a connector that repeats records after a failure.
	IsAtLeastOnce bool
	// IsLossless gives a sink's converters [Use.IsLossless], unless it follows a Java class.
	IsLossless bool

	// OpenSource and OpenSink begin a task. Earlier tasks are fenced by then: they may still run,
	// but cannot commit. ctx ends when the task has been closed.
	OpenSource func(ctx context.Context, t *SourceTask) (Source, error)
	OpenSink   func(ctx context.Context, t *SinkTask) (Sink, error)

	// Check validates the settings as a whole, and tries the connection. It changes nothing. It
	// returns errors of [Invalid], joined by errors.Join. It marks an outage by [Unavailable].
	Check func(ctx context.Context, t *Task) error
	// CheckOffset validates an offset that an operator gives a source.
	CheckOffset func(Offset) error
	// Inspect returns facts about the other system for the status, such as the log that a database
	// retains. It is called every few seconds, also while the connector is stopped.
	Inspect func(ctx context.Context, t *Task) (map[string]string, error)
	// Remove deletes the resources that the connector has made for itself in the other system, such
	// as a replication slot. It is called only if the operator asks for it.
	Remove func(ctx context.Context, t *Task) error
}

// Task is one of the parts in which a connector runs.
type Task struct {
	// Group is the workers' group, and Name is the connector's name within it.
	Group, Name string
	// Cluster is the ID of the brokers' cluster. Check and Inspect get none.
	Cluster string
	// FeatureLevel is the feature level of the brokers. It is 0 for Kafka, and in Check and Inspect.
	FeatureLevel int
	// Index counts from 0 and is below Count.
	Index, Count int
	Config       Config
	// Directories are the directories in which the task may use files.
	Directories Directories
	Log         *slog.Logger
	// Report sets a fact in the task's status, such as its progress. An empty value removes it. Any
	// goroutine can call it.
	Report func(name, value string)
	// Losses must be asked before anything is dropped or approximated.
	Losses *Losses
	// FindPositions returns the committed positions of the group's sources that have a text in a
	// field, by connector and without long fields. They show if another source uses a resource that
	// sources cannot share. In Check and Inspect it is nil until the worker has read the offsets.
	FindPositions func(field, text string) map[string][]Fields
}

// HasLevel reports whether the task may store a format that came with a feature level.
func (t *Task) HasLevel(level int) bool { return t.FeatureLevel == 0 || t.FeatureLevel >= level }

// Owns reports whether a piece of work, such as a file, falls to this task.
func (t *Task) Owns(name string) bool {
	hash := fnv.New32a()
	hash.Write([]byte(name))
	return int(hash.Sum32()%uint32(t.Count)) == t.Index
}
