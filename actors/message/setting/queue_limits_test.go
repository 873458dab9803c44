package setting

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func overridesOf(text string) map[string]string {
	all := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(pair, "=")
		all[name] = value
	}
	return all
}

func TestQueuesExceedKafkasLimits(t *testing.T) {
	const (
		queue = DeadLetterTopic + "=dlq.q "
		many  = "share.delivery.count.limit=100 "
		hours = "share.record.lock.duration.ms=7200000 "
		bound = "group.share.max.delivery.count.limit="
		lift  = "'troupe config set broker default " + bound + "100'"
	)
	for _, c := range []struct {
		broker, before, next string
		want                 string
	}{
		{"", "", queue + many + hours, "<nil>"},
		{"", "", "share.retry.backoff.ms=1 " + many, "<nil>"},
		{"", "", "share.delivery.count.limit=11", lift},
		{"", "", "share.paused=true " + many, lift},
		{"", queue + many, many, lift},
		{"", "", queue + "share.delivery.count.limit=101", "cannot exceed 100"},
		{bound + "10", "", queue + many, lift},
		{bound + "100", "", many, "<nil>"},
		{bound + "10", queue + many, queue + many + "share.paused=true", "<nil>"},
		{"", "", "share.record.lock.keepalive.max.ms=600", "share.record.lock.keepalive.max.ms is 600"},
	} {
		l, next := Layers{Cluster: overridesOf(c.broker)}, overridesOf(c.next)
		got := fmt.Sprint(l.CheckQueue(overridesOf(c.before), next))
		if !strings.Contains(got, c.want) || l.CheckGroup(next) != nil {
			t.Errorf("%+v: %s, %v", c, got, l.CheckGroup(next))
		}
	}
	s := ShareFrom("g", overridesOf(queue+many+hours), Layers{Static: NewValues(overridesOf(bound + "20"))})
	if s.DeliveryLimit != 20 || s.LockDuration != 2*time.Hour {
		t.Errorf("the settings are %+v", s)
	}
}

func TestQueuesImplyDelays(t *testing.T) {
	for own, want := range map[string]bool{
		"": false, "share.paused=true": false, "share.delay.max.ms=0": false, "share.delay.max.ms=5": false,
		DeadLetterTopic + "=dlq.q": true, "share.priority.enable=true": true,
	} {
		if got := ShareFrom("g", overridesOf(own), Layers{}).Index.UnlimitedDelays; got != want {
			t.Errorf("%q implies delays: %t", own, got)
		}
	}
}
