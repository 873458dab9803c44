//go:build integration

package releases

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestDefaultsDoNotDependOnAge compares the effective settings of each release's cluster and of a
// new one. Both have the same configuration, which leaves out logins.
func TestDefaultsDoNotDependOnAge(t *testing.T) {
	start := func(t *testing.T, dir string) cluster {
		c := newCluster(t, thisProgram, dir, localHost, 3, 1)
		c.start()
		for _, n := range c {
			n.awaitLevel(t, newestLevel)
		}
		return c
	}
	fresh := start(t, t.TempDir())
	fresh[0].setClusterSetting(t)
	await(t, "the cluster's setting", func() string {
		if !slices.Contains(fresh[0].brokerSettings(t), "broker message.max.bytes=2000000") {
			return "the first node lacks it"
		}
		return ""
	})
	want := fresh[0].effectiveSettings(t)
	fresh.kill()
	for _, line := range []string{"a new topic has 3 replicas", "topic min.insync.replicas=2"} {
		if !slices.Contains(want, line) {
			t.Errorf("a new cluster lacks %q", line)
		}
	}
	withFixtureOf(t, "cluster", releases, nil, func(t *testing.T, _ release, dir string) {
		runCluster(t, "stopped", func(t *testing.T) {
			got := start(t, filepath.Join(dir, "stopped"))[0].effectiveSettings(t)
			if !slices.Equal(got, want) {
				t.Errorf("the upgraded cluster has %q\nwhere a new one has %q", without(got, want), without(want, got))
			}
		})
	})
}

var portPattern = regexp.MustCompile(regexp.QuoteMeta(localHost) + `:\d+`)

// effectiveSettings returns all settings of the node and of a topic that it creates.
func (n *node) effectiveSettings(t *testing.T) []string {
	created, err := kadm.NewClient(n.clients(t)).CreateTopic(t.Context(), -1, -1, nil, "new")
	must(t, err)
	lines := []string{fmt.Sprintf("a new topic has %d replicas", created.ReplicationFactor)}
	for _, c := range created.Configs {
		lines = append(lines, "topic "+c.Key+"="+c.MaybeValue())
	}
	return slices.Sorted(slices.Values(append(lines, n.brokerSettings(t)...)))
}

// brokerSettings returns all settings of node 1, without its ports and its directory.
func (n *node) brokerSettings(t *testing.T) (lines []string) {
	described, err := kadm.NewClient(n.clients(t)).DescribeBrokerConfigs(t.Context(), 1)
	must(t, err)
	must(t, described[0].Err)
	for _, c := range described[0].Configs {
		value := strings.ReplaceAll(portPattern.ReplaceAllString(c.MaybeValue(), "ADDRESS"), n.Data, "DATA")
		lines = append(lines, "broker "+c.Key+"="+value)
	}
	return lines
}

// without returns the lines that others lacks.
func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}
