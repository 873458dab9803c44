//go:build integration

package admin_test

import (
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

// requestCounter counts a client's requests by name, without those that open a connection or find
// a node.
type requestCounter struct {
	mu     sync.Mutex
	counts map[string]int
}

func (c *requestCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := kmsg.Key(key); k != kmsg.ApiVersions && k != kmsg.Metadata && k != kmsg.DescribeCluster {
		c.counts[k.Name()]++
	}
}

func TestOnlyTheWantedFactsAreCollected(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("orders", 2)
	for i := range 3 {
		commitOffset(t, cluster.NewClient(), fmt.Sprint("group-", i), "orders", 0)
	}
	unbatched := kversion.Stable()
	unbatched.SetMaxKeyVersion(int16(kmsg.OffsetFetch), 7)
	for name, c := range map[string]struct {
		options  admin.SurveyOptions
		versions *kversion.Versions
		want     map[string]int
	}{
		"topics":  {admin.SurveyOptions{}, kversion.Stable(), map[string]int{}},
		"offsets": {admin.SurveyOptions{Offsets: true}, kversion.Stable(), map[string]int{"ListOffsets": 2}},
		"sizes":   {admin.SurveyOptions{Sizes: true}, kversion.Stable(), map[string]int{"DescribeLogDirs": 1, "ListPartitionReassignments": 1}},
		"groups": {admin.SurveyOptions{Groups: true}, kversion.Stable(),
			map[string]int{"ListGroups": 1, "DescribeGroups": 1, "OffsetFetch": 1, "ListOffsets": 2}},
		"groups before Kafka 3.0": {admin.SurveyOptions{Groups: true}, unbatched,
			map[string]int{"ListGroups": 1, "DescribeGroups": 1, "OffsetFetch": 3, "ListOffsets": 2}},
	} {
		wait.NoError(t, time.Minute, func() error { // a request that has timed out leaves others out
			counter := &requestCounter{counts: map[string]int{}}
			s, err := admin.NewClient(cluster.NewClient(kgo.WithHooks(counter), kgo.MaxVersions(c.versions))).Survey(t.Context(), c.options)
			if err != nil {
				return err
			}
			for _, g := range s.Groups {
				if g.Err != nil || len(g.Partitions) != 1 || g.Partitions[0].Lag == nil {
					return fmt.Errorf("%s: a group is %+v", name, g)
				}
			}
			counter.mu.Lock()
			defer counter.mu.Unlock()
			if !maps.Equal(counter.counts, c.want) {
				return fmt.Errorf("%s: the requests are %v, want %v", name, counter.counts, c.want)
			}
			return nil
		})
	}
}
