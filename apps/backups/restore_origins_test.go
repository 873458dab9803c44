//go:build integration

package backups

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestARenamedTopicNamesItsOrigins(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1, "origin.topics=first")
	h.write("t", "a")
	h.create(CreateOptions{})
	h.restore(h.store, RestoreOptions{Topics: map[string]string{"copy": "t"}})
	described, err := kadm.NewClient(h.client).DescribeTopicConfigs(t.Context(), "copy")
	if err != nil {
		t.Fatal(err)
	}
	isNamed := func(c kadm.Config) bool { return c.Key == "origin.topics" && c.MaybeValue() == "first,t" }
	if !slices.ContainsFunc(described[0].Configs, isNamed) {
		t.Error("the origins are not named")
	}
}
