package plan

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func sinkCatalog() *Catalog {
	java := connect.JavaClass{Name: "com.vendor.Sink", Defaults: map[string]string{"trust.values": "true"}}
	return &Catalog{Connectors: []*connect.Connector{{Java: []connect.JavaClass{java}}}}
}

func TestTheMarksOfEachReleaseGiveAnEdition(t *testing.T) {
	catalog, bare := sinkCatalog(), map[string]string{"connector.class": "com.vendor.Sink"}
	marked := catalog.Mark(bare)
	for name, c := range map[string]struct {
		stored map[string]string
		origin state.Origin
		want   state.Edition
	}{
		"new":               {},
		"purged by 0.5.0":   {nil, state.Origin{IsAfter03: true}, ""},
		"offsets of 0.3.0":  {nil, state.Origin{HasOffsets: true, HasRulesOf05: true}, "0.3"},
		"purged, of 0.3.0":  {nil, state.Origin{Stored: "0.3"}, "0.3"},
		"replaced by 0.3.0": {bare, state.Origin{Stored: "0.5", IsAfter03: true}, "0.3"},
		"offsets of 0.4.0":  {nil, state.Origin{IsAfter03: true, HasOffsets: true}, "0.4"},
		"never started":     {marked, state.Origin{IsAfter03: true}, "0.4"},
		"offsets of 0.5.0":  {marked, state.Origin{IsAfter03: true, HasOffsets: true, HasRulesOf05: true}, "0.5"},
		"stored":            {marked, state.Origin{Stored: "0.4", IsAfter03: true, HasRulesOf05: true}, "0.4"},
	} {
		if got := catalog.editionOf(c.stored, c.origin); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAnEditionChoosesDefaults(t *testing.T) {
	for _, c := range []struct {
		edition           state.Edition
		name, value, want string
	}{
		{"0.3", "behavior", "java", "false"},
		{"0.4", "connection.url", "jdbc:postgresql://db/a", "false"},
		{"0.4", "connection.url", "jdbc:mysql://db/a", "true"},
		{"0.4", editionSetting, "0.5", "true"},
		{"0.5", editionSetting, "0.4", "false"},
		{"0.5", editionSetting, "", "true"},
	} {
		settings := sinkCatalog().Mark(map[string]string{"connector.class": "com.vendor.Sink", c.name: c.value})
		_, java, err := sinkCatalog().Resolve(withEdition(settings, c.edition))
		if err != nil || java.Defaults["trust.values"] != c.want {
			t.Errorf("%+v: got %+v, %v", c, java, err)
		}
	}
}

func TestEarlierEditionsKeepTheDefaultsOfShortNames(t *testing.T) {
	own := []connect.Setting{{Name: "snapshot.altered.scope", Default: "all"},
		{Name: "topic.collisions", Default: "fail"}}
	catalog := &Catalog{Connectors: []*connect.Connector{{Class: "Own", Settings: own},
		{Class: databaseClasses[1], Aliases: []string{"Short"}, Settings: own}}}
	for edition, isKept := range map[state.Edition]bool{"0.3": true, "0.4": true, "0.5": true, "0.6": false} {
		settings := withEdition(map[string]string{"connector.class": "Own"}, edition)
		if got := catalog.DescribeEdition(settings); got != "" {
			t.Errorf("a user's connector in edition %s: %q", edition, got)
		}
		settings["connector.class"] = "Short"
		got := catalog.DescribeEdition(settings)
		if strings.Contains(got, "snapshot.altered.scope=values, topic.collisions=warn") != isKept ||
			OrdersKeysUnasked(settings) == isKept {
			t.Errorf("edition %s: %q", edition, got)
		}
	}
}
