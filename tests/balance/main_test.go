//go:build integration

// Package balance tests the command and the automatic mode of a balance, with real processes whose
// listeners have logins and access rules.
package balance

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	// patience is how long a state may take to appear on a busy machine.
	patience = 3 * time.Minute
	// Every user has this password.
	password = "a-password-of-the-tests"
	topic    = "orders"
)

// cluster has clients of the super user "admin".
type cluster struct {
	*broker.Cluster
	t     *testing.T
	kafka *kgo.Client
	kadm  *kadm.Client
	admin *admin.Client
}

func loginOf(user string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
}

func startCluster(t *testing.T, nodes int, settings ...string) *cluster {
	t.Helper()
	return startClusterIn(t, make([]string, nodes), settings...)
}

// startClusterIn starts a node in each of the racks.
func startClusterIn(t *testing.T, racks []string, settings ...string) *cluster {
	t.Helper()
	long.Skip(t)
	t.Parallel()
	broker.RequireRoom(t)
	places := make([]broker.Place, len(racks))
	for i, rack := range racks {
		places[i] = broker.Place{Data: t.TempDir(), Rack: rack}
	}
	settings = append(settings, "journal.file.bytes=4194304", "journal.files=2",
		"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=8", "auto.balance.interval.ms=200",
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="`+password+`";`,
		"authorizer.class.name=acl", "super.users=User:admin")
	c := &cluster{t: t, Cluster: broker.NewCluster(t, places, settings...)}
	c.kafka = c.NewClient(t, loginOf("admin"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.kadm = kadm.NewClient(c.kafka)
	c.admin = admin.NewClient(c.kafka)
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) createTopic(name string, partitions int32) {
	c.t.Helper()
	_, err := c.kadm.CreateTopic(c.t.Context(), partitions, -1, nil, name)
	c.must(err)
}

// fill writes records that cannot be compressed to a partition.
func (c *cluster) fill(name string, partition int32, key string, bytes int) {
	c.t.Helper()
	value := make([]byte, 16<<10)
	var records []*kgo.Record
	for range bytes / len(value) {
		rand.Read(value)
		records = append(records, &kgo.Record{Topic: name, Partition: partition, Key: []byte(key), Value: slices.Clone(value)})
	}
	c.must(c.kafka.ProduceSync(c.t.Context(), records...).FirstErr())
}

// set changes a setting of the cluster, or of some nodes.
func (c *cluster) set(name, value string, nodes ...int32) {
	c.t.Helper()
	wait.NoError(c.t, patience, func() error {
		responses, err := c.kadm.AlterBrokerConfigs(c.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, nodes...)
		for _, r := range responses {
			err = cmp.Or(err, r.Err)
		}
		return err
	})
}

// command returns a command of troupe that a user runs.
func (c *cluster) command(user string, args ...string) *exec.Cmd {
	file := filepath.Join(c.t.TempDir(), "password")
	c.must(os.WriteFile(file, []byte(password), 0o600))
	return broker.Command(c.t, append(args, "-b", strings.Join(c.Addrs(), ","), "--user", user, "--password-file", file)...)
}

// expect runs a command until it has an exit code and some texts in its output, which it returns.
func (c *cluster) expect(user, line string, code int, texts ...string) (output string) {
	c.t.Helper()
	wait.NoError(c.t, patience, func() error {
		command := c.command(user, strings.Fields(line)...)
		out, _ := command.CombinedOutput() // the exit code has the failure
		output = string(out)
		if command.ProcessState.ExitCode() != code || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(output, s) }) {
			return fmt.Errorf("troupe %s ended with %d, want %d and %q:\n%s", line, command.ProcessState.ExitCode(), code, texts, out)
		}
		return nil
	})
	c.t.Logf("$ troupe %s\n%s", line, output)
	return output
}

// awaitMoving waits until the number of moves in progress fits, and returns their partitions.
func (c *cluster) awaitMoving(fits func(count int) bool) (moving []admin.Partition) {
	c.t.Helper()
	wait.NoError(c.t, patience, func() error {
		list, err := c.admin.ListPartitions(c.t.Context())
		moving = slices.DeleteFunc(list.Partitions, func(p admin.Partition) bool { return !p.Moving() })
		if err == nil && !fits(len(moving)) {
			err = fmt.Errorf("these are moving: %v", moving)
		}
		return err
	})
	return moving
}

func some(count int) bool { return count > 0 }
func none(count int) bool { return count == 0 }

// checkNoThrottle returns an error if a node has a throttle of a balance.
func (c *cluster) checkNoThrottle() error {
	for id := range int32(len(c.Nodes)) {
		configs, err := c.kadm.DescribeBrokerConfigs(c.t.Context(), id+1)
		if err != nil {
			return err
		}
		for _, config := range configs[0].Configs {
			if strings.HasPrefix(config.Key, "balance.throttled.") && config.Source.String() != "DEFAULT_CONFIG" {
				return fmt.Errorf("node %d has %s=%s", id+1, config.Key, config.MaybeValue())
			}
		}
	}
	return nil
}

// awaitEven waits until nothing moves and the leaders are within 10 % of even, and so are the bytes
// if they count. It asks with Kafka's own requests.
func (c *cluster) awaitEven(withBytes bool) {
	c.t.Helper()
	wait.NoError(c.t, patience, func() error {
		state, err := c.admin.DescribeCluster(c.t.Context())
		if err != nil {
			return err
		}
		if at := slices.IndexFunc(state.Partitions, admin.Partition.Moving); at >= 0 {
			return fmt.Errorf("%v is moving", state.Partitions[at])
		}
		dirs, err := c.kadm.DescribeAllLogDirs(c.t.Context(), nil)
		var leaders, bytes []int64
		for _, n := range state.Nodes {
			leaders = append(leaders, int64(n.Leads))
			bytes = append(bytes, dirs[n.ID].Size())
		}
		if err != nil || len(leaders) != len(c.Nodes) || !isEven(leaders) || withBytes && !isEven(bytes) {
			return fmt.Errorf("the leaders are %v, and the bytes %v (%v)", leaders, bytes, err)
		}
		err = c.checkNoThrottle()
		if err == nil {
			c.t.Logf("the leaders are %v, and the bytes %v", leaders, bytes)
		}
		return err
	})
}

func isEven(loads []int64) bool {
	mean := 0.0
	for _, l := range loads {
		mean += float64(l) / float64(len(loads))
	}
	return !slices.ContainsFunc(loads, func(l int64) bool { return math.Abs(float64(l)-mean) > mean/10 })
}
