//go:build integration

package streams_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// right allows an operation. A name that ends with "-" is a prefix.
type right struct {
	operation kmsg.ACLOperation
	resource  kmsg.ACLResourceType
	name      string
}

// leastRights are those of wordCount, if its input, output and dead letters exist.
var leastRights = []right{
	{kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "lines"},
	{kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "counts"},
	{kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "app.dead-letters"},
	{kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, "app-"},
	{kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "app-"},
	{kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "app-"},
	{kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeTopic, "app-"},
	{kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "app"},
	{kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTransactionalId, "app-"},
}

// restrictedCluster has the topics of wordCount and a line. Its clients have only these rights, and
// can grant more.
func restrictedCluster(t *testing.T, rights ...right) *embed.Cluster {
	cluster := embed.Start(t, embed.Set("authorizer.class.name", "acl"), embed.Set("allow.everyone.if.no.acl.found", "true"))
	for _, topic := range []string{"lines", "counts", "app.dead-letters"} {
		cluster.CreateTopic(topic, 1)
	}
	cluster.Write("lines", kgo.StringRecord("a"))
	grant(t, cluster, "User:ANONYMOUS", append(rights, right{kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster"})...)
	// No resource is without a rule.
	grant(t, cluster, "User:other", right{kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "*"},
		right{kmsg.ACLOperationAll, kmsg.ACLResourceTypeGroup, "*"}, right{kmsg.ACLOperationAll, kmsg.ACLResourceTypeTransactionalId, "*"})
	return cluster
}

func grant(t *testing.T, cluster *embed.Cluster, user string, rights ...right) {
	t.Helper()
	request := kmsg.NewPtrCreateACLsRequest()
	for _, r := range rights {
		pattern := kmsg.ACLResourcePatternTypeLiteral
		if r.name[len(r.name)-1] == '-' {
			pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{ResourceType: r.resource, ResourceName: r.name,
			ResourcePatternType: pattern, Principal: user, Host: "*", Operation: r.operation, PermissionType: kmsg.ACLPermissionTypeAllow})
	}
	response, err := request.RequestWith(t.Context(), cluster.NewClient())
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range response.Results {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheLeastRightsSuffice(t *testing.T) {
	t.Parallel()
	cluster := restrictedCluster(t, leastRights...)
	stop, err := startNamed(t, connect(t, cluster), "app", wordCount())
	if err != nil {
		t.Fatal(err)
	}
	operator := admin.NewClient(cluster.NewClient())
	wait.Equal(t, time.Minute, true, func() bool {
		group, err := operator.DescribeGroup(t.Context(), "app")
		return err == nil && slices.ContainsFunc(group.Partitions, func(p admin.PartitionLag) bool {
			return p.Topic == "app-by-word-repartition" && p.Committed != nil && *p.Committed > 0
		})
	})
	stop()

	// A reset that is refused leaves the application as it was.
	for _, r := range []right{{kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, "app-"},
		{kmsg.ACLOperationDelete, kmsg.ACLResourceTypeGroup, "app"}} {
		_, err := operator.ResetStreams(t.Context(), "app")
		wantError(t, err, "the right to delete", "add an ACL")
		restored := startApp(t, cluster, wordCount(), inMemory)
		if err := restored.AwaitRunning(t.Context()); err != nil {
			t.Fatal(err)
		}
		restored.stop(t)
		grant(t, cluster, "User:ANONYMOUS", r)
	}
	if _, err := operator.ResetStreams(t.Context(), "app"); err != nil {
		t.Fatal(err)
	}
}

func TestLateRecordsGoToTheDeadLettersWithoutTheRightToTheirTopic(t *testing.T) {
	t.Parallel()
	describe := right{kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "app.late-records"}
	read := right{kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "app.dead-letters"}
	write := right{kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "lines"}
	for _, more := range [][]right{{read, write}, {read, write, describe}} {
		cluster := restrictedCluster(t, slices.Concat(leastRights, more)...)
		cluster.Write("lines", kgo.KeyStringRecord("k", "now"),
			&kgo.Record{Key: []byte("k"), Value: []byte("late"), Timestamp: time.Now().Add(-time.Hour)})
		topology := streams.NewTopology()
		lines := streams.From(topology, "lines", sdk.String(), sdk.String())
		streams.Count(streams.Tumbling(streams.GroupByKey(lines), time.Minute, 0), "n")
		startApp(t, cluster, topology, inMemory)
		wait.Equal(t, time.Minute, "map[k:[late]]", func() string { return byKey(cluster, "app.dead-letters") })
	}
}

func TestEachMissingRightIsAnErrorWithItsRemedy(t *testing.T) {
	t.Parallel()
	verbs := map[kmsg.ACLOperation]string{kmsg.ACLOperationRead: "read", kmsg.ACLOperationWrite: "write"}
	for i, missing := range leastRights {
		for _, describes := range []bool{false, true} {
			if describes && missing.name == "app.dead-letters" { // only a letter would show it
				continue
			}
			t.Run(fmt.Sprint(missing, " describes=", describes), func(t *testing.T) {
				rights := slices.Delete(slices.Clone(leastRights), i, i+1)
				if describes {
					rights = append(rights, right{kmsg.ACLOperationDescribe, missing.resource, missing.name})
				}
				err := startApp(t, restrictedCluster(t, rights...), wordCount(), inMemory).failure(t)
				wantError(t, err, missing.name, "add an ACL")
				if verb, ok := verbs[missing.operation]; ok && missing.resource == kmsg.ACLResourceTypeTopic {
					wantError(t, err, "the right to "+verb+" the topic")
				}
				if _, ofBroker := errors.AsType[*kerr.Error](err); !ofBroker {
					t.Error("the broker's error is lost: ", err)
				}
			})
		}
	}
}
