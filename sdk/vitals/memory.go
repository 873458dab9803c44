package vitals

import "time"

// Memory is how a node uses its memory limit.
type Memory struct {
	// Live is what the last garbage collection has left, in bytes. Above Limit, the node admits few
	// requests at a time.
	Live   int64         `json:"live"`
	Limit  int64         `json:"limit"`
	Shares []MemoryShare `json:"shares,omitempty"`
}

// MemoryShare is the part of a node's memory limit for one kind of data.
type MemoryShare struct {
	// Name is its label in metrics, and Holds describes the data.
	Name  string `json:"name"`
	Holds string `json:"holds"`
	// BytesMax is the limit of Bytes. Setting changes it; it is empty if only the memory limit does.
	Bytes    int64  `json:"bytes"`
	BytesMax int64  `json:"bytes_max"`
	Setting  string `json:"setting,omitempty"`
	// FullFor is for about how long clients have been delayed or refused, and Effect describes
	// that. Both are zero unless it goes on.
	FullFor time.Duration `json:"full_for,omitempty"`
	Effect  string        `json:"effect,omitempty"`
	// Holders hold most of it, the largest first. They are only those that the client may describe.
	Holders []MemoryHolder `json:"holders,omitempty"`
}

// MemoryHolder is somebody who fills a [MemoryShare].
type MemoryHolder struct {
	// Kind is "host", "topic" or "group".
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}
