//go:build integration

package backups

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestARenamedTopicNamesItsOriginsFromLevel5(t *testing.T) {
	old := start(t)
	old.CreateTopic("t", 1, "origin.topics=first")
	old.write("t", "a")
	old.create(CreateOptions{})
	for h, want := range map[*harness]bool{startAnother(t, embed.Set("feature.level.hold", "4")): false, old: true} {
		warnings := fmt.Sprint(h.restore(old.store, RestoreOptions{Topics: map[string]string{"copy": "t"}}).Warnings)
		described, err := kadm.NewClient(h.client).DescribeTopicConfigs(t.Context(), "copy")
		if err != nil {
			t.Fatal(err)
		}
		isNamed := slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool {
			return c.Key == "origin.topics" && c.MaybeValue() == "first,t"
		})
		if isNamed != want || strings.Contains(warnings, "masks") == want {
			t.Errorf("the origins are named: %t, want %t; the restore warns of %s", isNamed, want, warnings)
		}
	}
}
