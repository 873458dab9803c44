package admin

import (
	"context"

	"github.com/troupe-broker/troupe/internal/client/declare"
)

// CreateQueueOptions are the options of [Client.CreateQueue]. A zero field stands for the default.
type CreateQueueOptions struct {
	Partitions int32
	Replicas   int16
	// Settings are the settings of the share group, and TopicSettings the settings of the topic
	// with the jobs.
	Settings, TopicSettings map[string]string
	// DryRun validates and reports the changes without making them.
	DryRun bool
}

// QueueCreation is the result of [Client.CreateQueue]. Its lists have lines for people.
type QueueCreation struct {
	Name            string `json:"queue"`
	DeadLetterTopic string `json:"dead_letter_topic"`
	// Changes is empty if the queue was complete.
	Changes []string `json:"changes"`
	// Differences are the options that were not applied, because the queue has other values.
	Differences []string `json:"differences"`
	Warnings    []string `json:"warnings"`
}

// CreateQueue creates a topic and a share group with a name, and a dead-letter topic. The queue
// starts at the beginning, reads committed records, backs off, takes priorities and delays, keeps
// locks alive, and holds back retention for its unfinished jobs.
//
// It validates everything before its first change, and adds only what is missing. So any number of
// programs can call it, also while workers run. It needs Troupe.
//
// It refuses to run the finished jobs of a deleted queue again: see [Client.DeleteQueue].
func (c *Client) CreateQueue(ctx context.Context, name string, o CreateQueueOptions) (*QueueCreation, error) {
	r, err := declare.Queue(ctx, c.kafka, name, declare.Spec(o))
	if err != nil {
		return nil, err
	}
	return &QueueCreation{Name: r.Name, DeadLetterTopic: r.DeadLetterTopic, Changes: append([]string{}, r.Changes...),
		Differences: append([]string{}, r.Differences...), Warnings: append([]string{}, r.Warnings...)}, nil
}
