package setting

import "testing"

func TestContradictionsAreRefused(t *testing.T) {
	l := Layers{Static: NewValues(map[string]string{"log.cleaner.max.compaction.lag.ms": "1000"})}
	for _, c := range []struct {
		own  map[string]string
		want string
	}{
		{map[string]string{"min.compaction.lag.ms": "100", "max.compaction.lag.ms": "50"}, "conflict topic config setting min.compaction.lag.ms (100) > max.compaction.lag.ms (50)"},
		{map[string]string{"min.compaction.lag.ms": "2000"}, "conflict topic config setting min.compaction.lag.ms (2000) > max.compaction.lag.ms (1000)"},
		{map[string]string{"remote.storage.enable": "true"}, "Tiered Storage functionality is disabled in the broker. " +
			"Topic cannot be configured with remote log storage. Start all nodes with remote.storage.url."},
		{map[string]string{"min.compaction.lag.ms": "50", "remote.storage.enable": "false"}, ""},
	} {
		if got := textOf(l.CheckTopic(c.own, c.own)); got != c.want {
			t.Errorf("%v: got %q, want %q", c.own, got, c.want)
		}
	}
}

func TestOnlyChangedSettingsAreCompared(t *testing.T) {
	given := map[string]string{"group.min.session.timeout.ms": "2000000", "queued.max.request.bytes": "-1"}
	l := Layers{Static: NewValues(given)}
	if got := textOf(l.CheckBroker(given)); got != "group.min.session.timeout.ms (2000000) must not be greater than group.max.session.timeout.ms (1800000)" {
		t.Error(got)
	}
	if err := l.CheckBroker(map[string]string{"queued.max.request.bytes": "-1"}); err != nil {
		t.Error(err)
	}
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
