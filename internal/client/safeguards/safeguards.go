// Package safeguards asks a cluster whether it has the protections of docs/reference/safeguards.md.
package safeguards

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/level"
)

const (
	// firstLevel is the feature level from which all of the safeguards work.
	firstLevel = 8
	timeout    = 5 * time.Second
)

// AreOn asks one node. It reports false for Kafka, if the user lacks DESCRIBE_CONFIGS on the
// cluster, and after an error.
func AreOn(ctx context.Context, client *kgo.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if clusterLevel, err := level.Of(ctx, client); err != nil || clusterLevel < firstLevel {
		return false
	}
	cluster, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, client)
	if err != nil || len(cluster.Brokers) == 0 {
		return false
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: fmt.Sprint(cluster.Brokers[0].NodeID), ConfigNames: []string{"safeguards.enable"}}}
	r, err := q.RequestWith(ctx, client)
	if err != nil || len(r.Resources) != 1 || len(r.Resources[0].Configs) != 1 {
		return false
	}
	value := r.Resources[0].Configs[0].Value
	return value != nil && strings.EqualFold(strings.TrimSpace(*value), "true")
}
