package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// DeletedTopic is a topic that keeps its records until it is purged, and can be undeleted.
type DeletedTopic struct {
	Name       string    `json:"name"`
	ID         string    `json:"id"`
	Partitions int       `json:"partitions"`
	DeletedAt  time.Time `json:"deleted_at"`
	// DeletedBy has the user, address and client ID. It needs DESCRIBE on the cluster.
	DeletedBy string `json:"deleted_by"`
	// PurgeAt is when the topic expires if the cluster keeps running. A full disk purges it sooner.
	PurgeAt time.Time `json:"purge_at"`
	// Records counts its offsets, and Bytes is the size of one replica. Both are -1 if unknown.
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`

	leaders  []int32
	alias    string
	isBucket bool
	// tombstoneMillis is 0 unless the topic is compacted.
	tombstoneMillis int64
}

// DeletedOptions are the options of [Client.DeletedTopics].
type DeletedOptions struct {
	// Name selects the topics that had this name, unless it is empty.
	Name string
	// Sizes asks the leaders for Records and Bytes.
	Sizes bool
}

var deletedField = tagged.Field{Tag: protocol.DeletedTopicsTag, ReplyName: "the reply about deleted topics",
	Unsupported: refuse(ErrNotReported, "only a cluster of Troupe 0.6 or later keeps deleted topics")}

func askAboutDeleted(ctx context.Context, to kmsg.Requestor, q protocol.DeletedQuery) (protocol.DeletedReply, error) {
	var reply protocol.DeletedReply
	if err := deletedField.Ask(ctx, to, q, &reply); err != nil {
		return reply, err
	}
	return reply, responseError(reply.Code, &reply.Message)
}

// askQuorum sends a query that needs the controller, and tries all nodes if the first is cut off.
func askQuorum(ctx context.Context, c *Client, q protocol.DeletedQuery) (protocol.DeletedReply, error) {
	reply, err := askAboutDeleted(ctx, c.kafka, q)
	if reply.Code != kerr.NotController.Code && reply.Code != kerr.BrokerNotAvailable.Code {
		return reply, err
	}
	nodes, _ := c.kadm.BrokerMetadata(ctx) // without them, the first refusal stands
	for _, node := range nodes.Brokers {
		if other, failure := askAboutDeleted(ctx, c.kafka.Broker(int(node.NodeID)), q); failure == nil {
			return other, nil
		}
	}
	return reply, err
}

// DeletedTopicRetention returns for how long a deleted topic can be undeleted. It is 0 if deletions
// are final, as in Kafka.
func (c *Client) DeletedTopicRetention(ctx context.Context) (time.Duration, error) {
	reply, err := askAboutDeleted(ctx, c.kafka, protocol.DeletedQuery{Retention: true})
	if errors.Is(err, ErrNotReported) {
		return 0, nil
	}
	return time.Duration(reply.RetentionMillis) * time.Millisecond, err
}

// DeletedTopics returns the deleted topics that the user may describe, the oldest deletion first.
// Several can have had the same name. For Kafka the error is [ErrNotReported].
func (c *Client) DeletedTopics(ctx context.Context, options DeletedOptions) ([]DeletedTopic, error) {
	filter := protocol.DeletedFilter{Name: options.Name}
	reply, err := askQuorum(ctx, c, protocol.DeletedQuery{List: &filter})
	if err != nil {
		return nil, err
	}
	all, now := []DeletedTopic{}, time.Now().UTC()
	for _, t := range reply.Topics {
		all = append(all, DeletedTopic{Name: t.Name, ID: t.ID, Partitions: len(t.Leaders), DeletedAt: t.DeletedAt,
			DeletedBy: t.DeletedBy, PurgeAt: now.Add(t.Left).Truncate(time.Second), Records: -1, Bytes: -1,
			leaders: t.Leaders, alias: t.Alias, isBucket: t.IsBucket, tombstoneMillis: t.TombstoneMillis})
	}
	if options.Sizes {
		logs := measureDeleted(ctx, c, filter, all...)
		for i := range all {
			all[i].setSizes(logs[all[i].ID])
		}
	}
	return all, nil
}

// measureTimeout is how long a leader may take to open and search the logs of deleted topics.
const measureTimeout = 10 * time.Second

// measureDeleted returns the partitions of topics by topic ID, as far as their leaders answer.
func measureDeleted(ctx context.Context, c *Client, q protocol.DeletedFilter, topics ...DeletedTopic,
) map[string][]protocol.DeletedLog {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	replies := map[int32]*protocol.DeletedReply{}
	var asking panics.Group
	for _, t := range topics {
		for _, node := range t.leaders {
			if node < 0 || replies[node] != nil {
				continue
			}
			reply := new(protocol.DeletedReply)
			replies[node] = reply
			asking.Go(func() {
				// After an error the sizes stay unknown.
				*reply, _ = askAboutDeleted(ctx, c.kafka.Broker(int(node)), protocol.DeletedQuery{Measure: &q})
			})
		}
	}
	asking.Wait()
	logs := map[string][]protocol.DeletedLog{}
	for _, reply := range replies {
		for _, l := range reply.Logs {
			logs[l.ID] = append(logs[l.ID], l)
		}
	}
	return logs
}

func (t *DeletedTopic) setSizes(logs []protocol.DeletedLog) {
	if len(logs) != t.Partitions {
		return
	}
	t.Records = 0
	t.Bytes = 0
	for _, l := range logs {
		t.Records += l.End - l.Start
		t.Bytes += l.Bytes
	}
}

// Reasons why [Client.FindDeletedTopic] finds no single topic.
var (
	ErrNoDeletedTopic       = errors.New("there is no such deleted topic")
	ErrSeveralDeletedTopics = errors.New("several deleted topics had this name")
)

// FindDeletedTopic returns the deleted topic that had a name, with its size. The ID may be empty
// unless there are several.
func (c *Client) FindDeletedTopic(ctx context.Context, name, id string) (DeletedTopic, error) {
	all, err := c.DeletedTopics(ctx, DeletedOptions{Name: name, Sizes: true})
	all = slices.DeleteFunc(all, func(t DeletedTopic) bool {
		_, storedID, _ := protocol.SplitAlias(t.alias) // logs and findings have this one
		return t.Name != name || (id != "" && !strings.EqualFold(t.ID, id) && !strings.EqualFold(storedID, id))
	})
	switch {
	case err != nil:
		return DeletedTopic{}, err
	case len(all) > 1:
		return DeletedTopic{}, refuse(ErrSeveralDeletedTopics, "%d deleted topics had the name %s", len(all), name)
	case len(all) == 1:
		return all[0], nil
	case id != "":
		name += " with the ID " + id
	}
	return DeletedTopic{}, refuse(ErrNoDeletedTopic, "there is no deleted topic %s", name)
}

// PurgeTopic deletes an existing topic for good. Deleted topics that had its name stay.
func (c *Client) PurgeTopic(ctx context.Context, name string) error {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TopicNames = []string{name}
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
	q.UnknownTags.Set(protocol.PurgeTag, nil)
	r, err := q.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	if len(r.Topics) != 1 {
		return fmt.Errorf("the response has %d topics instead of one", len(r.Topics))
	}
	return responseError(r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage)
}

// PurgeDeletedTopic removes a deleted topic for good. It fails if the topic was undeleted
// meanwhile, and needs the same right as the deletion.
func (c *Client) PurgeDeletedTopic(ctx context.Context, t DeletedTopic) error {
	return c.PurgeTopic(ctx, protocol.TopicAlias(t.Name, t.ID))
}
