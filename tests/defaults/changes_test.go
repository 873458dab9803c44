//go:build integration

package defaults

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/tests/wait"
)

// wantRefusal checks the result of a change. An empty remedy stands for success.
func (c cluster) wantRefusal(what string, err error, text, remedy string) {
	c.t.Helper()
	isRight := err == nil
	if remedy != "" {
		isRight = errors.Is(err, kerr.PolicyViolation) && strings.Contains(text, remedy)
	}
	if !isRight {
		c.t.Errorf("%s: %v, %s; want a refusal with %q", what, err, text, remedy)
	}
}

func (c cluster) wantReplaced(topic string, configs []kadm.AlterConfig, remedy string) {
	c.t.Helper()
	results, err := c.admin.AlterTopicConfigsState(c.ctx, configs, topic)
	c.must(err)
	c.wantRefusal(topic, results[0].Err, results[0].ErrMessage, remedy)
}

func (c cluster) wantGrown(topic, remedy string) {
	c.t.Helper()
	results, err := c.admin.CreatePartitions(c.ctx, 1, topic)
	c.must(err)
	c.wantRefusal(topic, results[topic].Err, results[topic].ErrMessage, remedy)
}

var larger = kadm.AlterConfig{Name: "max.message.bytes", Value: new("5000000")}

func TestAnOmittedSettingDeletesNothing(t *testing.T) {
	c := start(t, 3)
	c.run("topic create compacted empty -p 3 -c cleanup.policy=compact")
	c.run("topic create long -c retention.ms=-1")
	c.run("topic create short -c retention.ms=1d")
	c.run("topic create plain")
	c.write("compacted", 2, "a")
	for _, topic := range []string{"long", "short", "plain"} {
		c.write(topic, 0, "a")
	}
	c.wantReplaced("compacted", []kadm.AlterConfig{larger}, "cleanup.policy")
	c.wantReplaced("long", []kadm.AlterConfig{larger}, "retention.ms")
	c.wantReplaced("long", []kadm.AlterConfig{{Name: "retention.ms", Value: new("1000000")}}, "")
	c.wantReplaced("short", []kadm.AlterConfig{larger}, "")
	c.wantReplaced("empty", []kadm.AlterConfig{larger}, "")

	c.run("config set broker default log.retention.ms=-1")
	segments := []kadm.AlterConfig{{Name: "log.segment.bytes", Value: new("5000000")}}
	results, err := c.admin.AlterBrokerConfigsState(c.ctx, segments)
	c.must(err)
	c.wantRefusal("all brokers", results[0].Err, results[0].ErrMessage, "log.retention.ms")
}

func TestKeysStayInTheirPartitions(t *testing.T) {
	c := start(t, 3)
	c.run("topic create compacted empty -p 2 -c cleanup.policy=compact")
	c.run("topic create plain")
	c.run("queue create jobs --config share.key.order.enable=true")
	c.write("compacted", 1, "a")
	c.write("plain", 0, "a")
	c.write("jobs", 0, "a")
	c.wantGrown("empty", "")
	c.wantGrown("plain", "")
	c.wantGrown("compacted", "partitions.fixed=false")
	wait.Until(t, patience, "the metadata names the queue's topic", func() bool {
		results, err := c.admin.ValidateCreatePartitions(c.ctx, 1, "jobs")
		return err == nil && results["jobs"].Err != nil
	})
	c.wantGrown("jobs", "partitions.fixed=false")
	c.run("topic alter compacted -p 3 -c partitions.fixed=false")
}

func TestWithoutSafeguardsChangesPassAsOnKafka(t *testing.T) {
	c := start(t, 1, "safeguards.enable=false")
	c.run("topic create compacted -c cleanup.policy=compact")
	c.write("compacted", 0, "a")
	c.wantGrown("compacted", "")
	c.wantReplaced("compacted", []kadm.AlterConfig{larger}, "")
}
