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
		level                int
		want                 string
	}{
		{"", "", queue + many + hours, 5, "<nil>"},
		{"", "", "share.retry.backoff.ms=1 " + many, 5, "<nil>"},
		{"", "", "share.delivery.count.limit=11", 5, lift},
		{"", "", "share.paused=true " + many, 5, lift},
		{"", queue + many, many, 5, lift},
		{"", "", queue + hours, 4, "feature level 5"},
		{"", "", queue + "share.delivery.count.limit=101", 5, "cannot exceed 100"},
		{bound + "10", "", queue + many, 5, lift},
		{bound + "100", "", many, 5, "<nil>"},
		{bound + "10", queue + many, queue + many + "share.paused=true", 5, "<nil>"},
		{"", "", "share.record.lock.keepalive.max.ms=600", 5, "share.record.lock.keepalive.max.ms is 600"},
	} {
		l, next := Layers{Cluster: overridesOf(c.broker)}, overridesOf(c.next)
		got := fmt.Sprint(l.CheckQueue(overridesOf(c.before), next, c.level))
		if !strings.Contains(got, c.want) || l.CheckGroup(next) != nil {
			t.Errorf("%+v: %s, %v", c, got, l.CheckGroup(next))
		}
	}
	s := ShareFrom(overridesOf(queue+many+hours), Layers{Static: NewValues(overridesOf(bound + "20"))}, 5)
	if s.DeliveryLimit != 20 || s.LockDuration != 2*time.Hour {
		t.Errorf("the settings are %+v", s)
	}
}

func TestQueuesImplyDelays(t *testing.T) {
	for own, want := range map[string]bool{
		"": false, "share.paused=true": false, "share.delay.max.ms=0": false, "share.delay.max.ms=5": false,
		DeadLetterTopic + "=dlq.q": true, "share.priority.enable=true": true,
	} {
		if got := ShareFrom(overridesOf(own), Layers{}, 5).Index.UnlimitedDelays; got != want {
			t.Errorf("%q implies delays: %t", own, got)
		}
	}
}
