package state

import (
	"context"
	"encoding/json"

	"github.com/troupe-broker/troupe/sdk"
)

// Status is what the owner of a task reports.
type Status struct {
	State string `json:"state"`
	// Member is the owner's ID in the group. A status counts only while that member has the task.
	Member string `json:"member"`
	// Order identifies what the owner has been asked to do.
	Order string `json:"order"`
	// Error is the last one. It stays after the task has recovered.
	Error string `json:"error,omitempty"`
	// ErrorTime is in milliseconds since 1970.
	ErrorTime int64 `json:"error_time,omitempty"`
	// Failures and Records count since the owner got its order. Skipped also has earlier orders.
	Failures int64 `json:"failures,omitempty"`
	Records  int64 `json:"records,omitempty"`
	Skipped  int64 `json:"skipped,omitempty"`
	// IsFinished is set when a source has no more records.
	IsFinished bool              `json:"finished,omitempty"`
	Details    map[string]string `json:"details,omitempty"`
	// Lag and Facts are about the whole connector. Only task 0 has them.
	Lag   *int64            `json:"lag,omitempty"`
	Facts map[string]string `json:"facts,omitempty"`
}

// StatusKey is a key of the topic GROUP-status. With a Topic, its row reports that the connector
// has used that topic.
type StatusKey struct {
	TaskID
	Topic string `json:"topic,omitempty"`
}

func (k StatusKey) text() string {
	data, _ := json.Marshal(k) // strings and numbers cannot fail
	return string(data)
}

// Statuses follows the topic GROUP-status.
type Statuses struct {
	table *sdk.Table[Status]
	topic *sdk.Topic[Status]
}

// OpenStatuses reads the topic. Close must follow.
func OpenStatuses(ctx context.Context, c *Cluster) (*Statuses, error) {
	table, err := openTable(ctx, c, statusSuffix, sdk.JSON[Status]())
	return &Statuses{table, sdk.NewTopic(c.Client, c.Group+statusSuffix, sdk.JSON[Status]())}, err
}

// Close stops following the topic.
func (s *Statuses) Close() { s.table.Close() }

// Get returns a row.
func (s *Statuses) Get(key StatusKey) (Status, bool) { return s.table.Get(key.text()) }

// Keys returns those of all rows.
func (s *Statuses) Keys() (all []StatusKey) {
	for text := range s.table.All() {
		var key StatusKey
		if json.Unmarshal([]byte(text), &key) == nil {
			all = append(all, key)
		}
	}
	return all
}

// Write sets rows, deletes those that are nil, and returns when this worker has them.
func (s *Statuses) Write(ctx context.Context, rows map[StatusKey]*Status) error {
	if len(rows) == 0 {
		return nil
	}
	var records []sdk.Record[Status]
	for key, status := range rows {
		r := sdk.Record[Status]{Key: key.text(), Tombstone: status == nil}
		if status != nil {
			r.Value = *status
		}
		records = append(records, r)
	}
	if err := s.topic.ProduceBatch(ctx, records); err != nil {
		return err
	}
	return s.table.Sync(ctx)
}
