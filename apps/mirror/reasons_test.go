package mirror

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/mirror/promotion"
)

func TestEveryReasonHasItsOwnSentence(t *testing.T) {
	seen := map[string]bool{"": true}
	for kind := range promotion.KindCount {
		got := sentence("old", promotion.Reason{Kind: kind, Names: []string{"a"}, Err: errors.New("timeout")})
		if seen[got] {
			t.Errorf("kind %d has the sentence %q", kind, got)
		}
		seen[got] = true
	}
}

func TestSentencesHaveTheValuesOfTheirReasons(t *testing.T) {
	one, two := []string{"a"}, []string{"a", "b"}
	for _, c := range []struct {
		reason promotion.Reason
		want   string
	}{
		{promotion.Reason{Kind: promotion.TopicsBehind, Names: one, Records: 1}, "the topic a is 1 record behind"},
		{promotion.Reason{Kind: promotion.OpenTransactions, Names: two},
			"the topics a and b have open transactions at the source"},
		{promotion.Reason{Kind: promotion.RecentWrites, Names: one, Quiet: 2 * time.Second},
			"the topic a was written at the source within the last 2 s"},
		{promotion.Reason{Kind: promotion.TopicStopped, Names: one, Cause: "a gap"}, "the topic a is stopped: a gap"},
		{promotion.Reason{Kind: promotion.NoSuchCopy, Names: one},
			"the mirror has no copy of a: `troupe mirror status old` shows all"},
		{promotion.Reason{Kind: promotion.EndUnknown, Names: []string{"a/0"}},
			"the source's end of a/0 is not known: its topic has changed, or is hidden"},
	} {
		if got := sentence("old", c.reason); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	err := refusalError("old", promotion.Reason{Kind: promotion.StepFailed, Err: errors.New("timeout")}, true)
	if err.Error() != "timeout. If the source is gone, `troupe mirror failover old` promotes what has been copied" {
		t.Errorf("a promotion gives up with %q", err)
	}
}
