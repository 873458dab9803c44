package jetstream

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/anynode"
)

// These types have what the pages show of JetStream's responses. Those of nats.go refuse policies
// that they do not know.

type stream struct {
	Config  streamConfig
	Created time.Time
	State   struct {
		Messages, Bytes int64
		First           int64     `json:"first_seq"`
		Last            int64     `json:"last_seq"`
		LastTime        time.Time `json:"last_ts"`
		SubjectCount    int64     `json:"num_subjects"`
		Consumers       int64     `json:"consumer_count"`
		Subjects        map[string]int64
	}
	Cluster struct {
		Leader   string
		Replicas []struct {
			Name             string
			Current, Offline bool
		}
	}
	Mirror  *source
	Sources []source
	// Total and Limit are the subjects that match a request's filter, and the most in one response.
	Total, Limit int64
}

type streamConfig struct {
	Name, Description           string
	Subjects                    []string
	Retention, Discard, Storage string
	MaxMessages                 int64         `json:"max_msgs"`
	MaxBytes                    int64         `json:"max_bytes"`
	MaxAge                      time.Duration `json:"max_age"`
	MaxPerSubject               int64         `json:"max_msgs_per_subject"`
	MaxMessageSize              int64         `json:"max_msg_size"`
	DuplicateWindow             time.Duration `json:"duplicate_window"`
	Replicas                    int           `json:"num_replicas"`
	Sealed                      bool
	DenyPurge                   bool `json:"deny_purge"`
	Mirror                      *source
	Sources                     []source
}

// source is a stream that another copies.
type source struct {
	Name   string
	Filter string `json:"filter_subject"`
	Lag    int64
	Error  struct{ Description string }
}

type consumer struct {
	Name    string
	Stream  string `json:"stream_name"`
	Created time.Time
	Config  struct {
		Description   string
		DeliverPolicy string        `json:"deliver_policy"`
		AckPolicy     string        `json:"ack_policy"`
		AckWait       time.Duration `json:"ack_wait"`
		MaxDeliver    int64         `json:"max_deliver"`
		MaxAckPending int64         `json:"max_ack_pending"`
		Filter        string        `json:"filter_subject"`
		Filters       []string      `json:"filter_subjects"`
		PushSubject   string        `json:"deliver_subject"`
		Inactive      time.Duration `json:"inactive_threshold"`
		PauseUntil    time.Time     `json:"pause_until"`
	}
	Delivered      position
	AckFloor       position `json:"ack_floor"`
	Pending        int64    `json:"num_pending"`
	Unacknowledged int64    `json:"num_ack_pending"`
	Redelivered    int64    `json:"num_redelivered"`
	Waiting        int64    `json:"num_waiting"`
	PushBound      bool     `json:"push_bound"`
	Paused         bool
}

type position struct {
	Sequence int64     `json:"stream_seq"`
	Time     time.Time `json:"last_active"`
}

func (c client) stream(name string) (*stream, error) {
	s := &stream{}
	return s, c.call("STREAM.INFO", nil, s, name)
}

// addressedConsumer returns the consumer that the address names.
func (c client) addressedConsumer() (*consumer, error) {
	k := &consumer{}
	return k, c.call("CONSUMER.INFO", nil, k, c.Value("stream"), c.Value("name"))
}

// The names of buckets' streams begin with these.
const (
	keysPrefix    = "KV_"
	objectsPrefix = "OBJ_"
)

// bucket returns the name of the bucket that a stream holds, and its page; empty if it holds none.
func (s *stream) bucket() (name, url string) {
	if name, ok := strings.CutPrefix(s.Config.Name, keysPrefix); ok && name != "" {
		return name, web.URL("bucket", "name", name)
	}
	if name, ok := strings.CutPrefix(s.Config.Name, objectsPrefix); ok && name != "" {
		return name, web.URL("object-store", "name", name)
	}
	return "", ""
}

// topic is that of a stream. Without a name it stands for an unknown one, which allows everything.
type topic struct {
	name       string
	partitions int
	rights     int32
}

func (t topic) allows(op kmsg.ACLOperation) bool { return t.rights <= 0 || t.rights&(1<<op) != 0 }

// topicOf returns the topic of a stream, if the port is Troupe's.
func (c client) topicOf(stream string) topic {
	if found := c.topics(kmsg.MetadataRequestTopic{Topic: new(topicName(stream))}); len(found) > 0 {
		return found[0]
	}
	return topic{}
}

// topics returns some topics or else all; none if the port is not Troupe's.
func (c client) topics(wanted ...kmsg.MetadataRequestTopic) (all []topic) {
	if !strings.HasPrefix(c.conn.ConnectedServerName(), "troupe-") {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.Context(), 3*time.Second)
	defer cancel()
	q := &kmsg.MetadataRequest{Topics: wanted, IncludeTopicAuthorizedOperations: true}
	answer, err := q.RequestWith(ctx, anynode.Of(c.User.Kafka))
	if err != nil {
		return nil
	}
	for _, t := range answer.Topics {
		if t.Topic != nil && !t.IsInternal && (t.ErrorCode == 0 || t.ErrorCode == kerr.LeaderNotAvailable.Code) {
			all = append(all, topic{*t.Topic, len(t.Partitions), t.AuthorizedOperations})
		}
	}
	return all
}

// topicName returns the name of the topic that stores a stream.
func topicName(stream string) string {
	name, _, _ := strings.Cut(stream, ":") // a partition
	return strings.ReplaceAll(name, "%2E", ".")
}
