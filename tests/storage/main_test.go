//go:build integration

// Package storage tests tiered storage, backups and restores with real processes and real S3
// servers. .ci/connect-tools installs the servers.
package storage

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// patience is how long a state may take to appear on a busy machine.
const patience = 3 * time.Minute

// The timestamps with which ListOffsets asks for places in a log.
const (
	latest        = -1
	earliest      = -2
	earliestLocal = -4
	latestTiered  = -5
	pendingUpload = -6
)

// small makes a node cheap to start.
var small = []string{"journal.file.bytes=4194304", "journal.files=2", "group.initial.rebalance.delay.ms=0",
	"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2"}

// hurried makes a node upload, and delete from disk and store, within a second.
var hurried = []string{"remote.storage.upload.interval.ms=200", "remote.storage.collect.interval.ms=250",
	"log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// lacks returns an error unless a text has all parts.
func lacks(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("this lacks %q:\n%s", part, text)
		}
	}
	return nil
}

// urlOf returns the URL of a prefix in a server's bucket.
func urlOf(s3 *servers.S3, prefix string) string { return "s3://" + s3.Bucket + "/" + prefix }

// objects returns the sorted names of the objects in a server's bucket that begin with a prefix.
func objects(t *testing.T, s3 *servers.S3, prefix string) (names []string) {
	t.Helper()
	for o := range s3.Client.ListObjects(t.Context(), s3.Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		must(t, o.Err)
		names = append(names, o.Key)
	}
	slices.Sort(names)
	return names
}

// cluster has a client whose records name their partitions.
type cluster struct {
	*broker.Cluster
	t *testing.T
	// env has the variables of nodes and commands.
	env   []string
	kafka *kgo.Client
	kadm  *kadm.Client
}

// startTiered starts hurried nodes whose store is a prefix in a server's bucket.
func startTiered(t *testing.T, nodes int, s3 *servers.S3, prefix string, settings ...string) *cluster {
	t.Helper()
	return startCluster(t, nodes, s3.Variables(), slices.Concat(hurried, []string{"remote.storage.url=" + urlOf(s3, prefix)}, settings)...)
}

// startCluster starts nodes with further variables and settings, both as NAME=VALUE.
func startCluster(t *testing.T, nodes int, env []string, settings ...string) *cluster {
	t.Helper()
	places := make([]broker.Place, nodes)
	for i := range places {
		places[i] = broker.Place{Data: t.TempDir(), Env: env}
	}
	inSync := fmt.Sprint("min.insync.replicas=", min(nodes, 2))
	c := &cluster{t: t, env: env, Cluster: broker.NewCluster(t, places, slices.Concat(small, []string{inSync}, settings)...)}
	c.kafka = c.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.kadm = kadm.NewClient(c.kafka)
	return c
}

// troupe runs a command against the cluster, and returns its output and exit code.
func (c *cluster) troupe(args ...string) (string, int) {
	command := broker.Command(c.t, append(args, "-b", strings.Join(c.Addrs(), ","))...)
	command.Env = append(command.Env, c.env...)
	out, _ := command.CombinedOutput() // the exit code has the failure
	return string(out), command.ProcessState.ExitCode()
}

// createTiered creates a topic whose records leave the disk as soon as they are uploaded. settings
// are NAME=VALUE.
func (c *cluster) createTiered(topic string, partitions int32, settings ...string) {
	c.t.Helper()
	configs := map[string]*string{"remote.storage.enable": new("true"), "local.retention.ms": new("1"), "segment.bytes": new("65536")}
	maps.Copy(configs, configsOf(settings))
	_, err := c.kadm.CreateTopic(c.t.Context(), partitions, -1, configs, topic)
	must(c.t, err)
}

func configsOf(settings []string) map[string]*string {
	configs := map[string]*string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	return configs
}

// fill writes records of 1 KiB that cannot be compressed to a partition, and returns them.
func (c *cluster) fill(topic string, partition int32, count int) (records []*kgo.Record) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for range count {
		value := make([]byte, 1<<10)
		rand.Read(value)
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: value})
	}
	for batch := range slices.Chunk(records, 50) {
		must(c.t, c.kafka.ProduceSync(ctx, batch...).FirstErr())
	}
	return records
}

// offset asks a partition's leader for the offset of a timestamp.
func (c *cluster) offset(topic string, partition int32, timestamp int64) (offset int64) {
	c.t.Helper()
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition = partition
	p.Timestamp = timestamp
	wait.NoError(c.t, patience, func() error {
		q := kmsg.NewPtrListOffsetsRequest()
		q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
		r, err := q.RequestWith(c.t.Context(), c.kafka)
		if err != nil || len(r.Topics) == 0 {
			return cmp.Or(err, fmt.Errorf("no offset of %s", topic))
		}
		offset = r.Topics[0].Partitions[0].Offset
		return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	})
	return offset
}

// awaitCold waits until the leaders' disks have none of a topic's records.
func (c *cluster) awaitCold(topic string, partitions int32) {
	c.t.Helper()
	for p := range partitions {
		wait.NoError(c.t, patience, func() error {
			if local, end := c.offset(topic, p, earliestLocal), c.offset(topic, p, latest); local < end {
				return fmt.Errorf("%s/%d has %d to %d on disk, and is uploaded up to %d", topic, p, local, end, c.offset(topic, p, latestTiered))
			}
			return nil
		})
	}
}
