package kafkaimage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/node"
)

// topic is an element of KAFKA_CREATE_TOPICS: NAME:PARTITIONS:REPLICAS:POLICY.
type topic struct {
	name string
	// partitions and replicas are -1 for the broker's default.
	partitions int32
	replicas   int16
	configs    map[string]*string
}

// takeTopics reads KAFKA_CREATE_TOPICS. As with Kafka, a wrong element does not stop the broker.
func (c *container) takeTopics() (topics []topic, notes []string) {
	separators := strings.Trim(c.take("KAFKA_CREATE_TOPICS_SEPARATOR"), `"`)
	if separators == "" || separators == `$'\n'` {
		separators = ",\n"
	}
	isSeparator := func(r rune) bool { return strings.ContainsRune(separators, r) }
	for element := range strings.FieldsFuncSeq(c.take("KAFKA_CREATE_TOPICS"), isSeparator) {
		element = strings.Trim(element, "\"' \t\r\n")
		if t, ok := parseTopic(element); ok {
			topics = append(topics, t)
		} else if element != "" {
			notes = append(notes, fmt.Sprintf("KAFKA_CREATE_TOPICS: %q is not created: write NAME:PARTITIONS:REPLICAS, as in orders:3:1", element))
		}
	}
	return topics, notes
}

func parseTopic(element string) (t topic, ok bool) {
	parts := strings.Split(element, ":")
	numbers := [2]int64{-1, -1}
	for i := range min(len(parts)-1, len(numbers)) {
		var err error
		numbers[i], err = strconv.ParseInt(strings.TrimSpace(parts[i+1]), 10, 16)
		if err != nil {
			return t, false
		}
	}
	t = topic{name: parts[0], partitions: int32(numbers[0]), replicas: int16(numbers[1])}
	if len(parts) > 3 && parts[3] != "" {
		t.configs = map[string]*string{"cleanup.policy": &parts[3]}
	}
	return t, t.name != "" && len(parts) <= 4
}

// provisionTimeout bounds the creation of all topics and users.
const provisionTimeout = time.Minute

// Provision creates the users and topics of a node that has started. It returns the lines of
// Kafka's log for which scripts and Testcontainers wait, each after a newline.
func (b *Broker) Provision(ctx context.Context, n *node.Node) string {
	ctx, cancel := context.WithTimeout(ctx, provisionTimeout)
	defer cancel()
	port := n.AdminPort("Troupe:image")
	client, err := kgo.NewClient(kgo.SeedBrokers(port.Seed()), kgo.Dialer(port.DialKafka), kgo.DisableClientMetrics())
	if err == nil {
		defer client.Close()
		err = createUsers(ctx, kadm.NewClient(client), b.users)
	}
	if err != nil {
		port.Log.Error("the container's users are not created: restart it, or add them with kafka-configs", "err", err)
		return ""
	}
	_ = os.Remove(b.formatted) // if it stays, the next start finds its users
	for _, t := range b.topics {
		if err := createTopic(ctx, kadm.NewClient(client), t); err != nil {
			port.Log.Error("a topic of KAFKA_CREATE_TOPICS is not created", "topic", t.name, "err", err)
		}
	}
	return fmt.Sprintf(`
[BrokerServer id=%[1]d] Transitioning from RECOVERY to RUNNING.
[KafkaServer id=%[1]d] started (kafka.server.KafkaServer)
[KafkaRaftServer nodeId=%[1]d] Kafka Server started (kafka.server.KafkaRaftServer)`, b.Config.ID)
}

// persist repeats a request while the cluster is still forming.
func persist(ctx context.Context, request func() error) error {
	for {
		err := request()
		_, isCode := errors.AsType[*kerr.Error](err)
		if err == nil || (isCode && !kerr.IsRetriable(err)) || !delay.For(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

func createTopic(ctx context.Context, admin *kadm.Client, t topic) error {
	return persist(ctx, func() error {
		created, err := admin.CreateTopic(ctx, t.partitions, t.replicas, t.configs, t.name)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return fault.WithBrokerMessage(err, created.ErrMessage)
	})
}

// createUsers leaves a password alone that a user already has for the mechanism.
func createUsers(ctx context.Context, admin *kadm.Client, users []scramUser) error {
	for _, u := range users {
		if err := persist(ctx, func() error { return createUser(ctx, admin, u) }); err != nil {
			return fmt.Errorf("%s: %w", u.Name, err)
		}
	}
	return nil
}

func createUser(ctx context.Context, admin *kadm.Client, u scramUser) error {
	described, err := admin.DescribeUserSCRAMs(ctx, u.Name)
	hasMechanism := func(c kadm.CredInfo) bool { return c.Mechanism == u.kind() }
	if err != nil || slices.ContainsFunc(described[u.Name].CredInfos, hasMechanism) {
		return err
	}
	altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: u.Name, Mechanism: u.kind(),
		Iterations: u.Iterations, Salt: u.Salt, SaltedPassword: u.SaltedPassword}})
	if err != nil {
		return err
	}
	return fault.WithBrokerMessage(altered[u.Name].Err, altered[u.Name].ErrMessage)
}
