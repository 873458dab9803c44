package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// migratedCatalog has a built-in class with the short name Builtin, beside a user's own class with
// the same settings.
func migratedCatalog(settings ...connect.Setting) *Catalog {
	c := testCatalog()
	c.Connectors[0].Settings = settings
	builtin := *c.Connectors[0]
	builtin.Class = migratedClasses[0]
	builtin.Aliases = []string{"Builtin"}
	builtin.Java = []connect.JavaClass{{Name: builtin.Class}}
	c.Connectors = append(c.Connectors, &builtin)
	c.Transforms = []*connect.Class[connect.Transform]{{Name: "ExtractNewRecordState",
		New: func(connect.Use) (connect.Transform, error) { return nil, nil }}}
	return c
}

func TestEachEditionBecomesAFormat(t *testing.T) {
	const granularity = "timestamp.granularity"
	const of07 = "optional.fields " + granularity
	const of06 = "bigint.unsigned.handling.mode " + of07
	const of05 = "bigint.unsigned.handling.mode optional.fields string.format " + granularity
	const of03 = "behavior " + of05
	bare, marked, own := settingsOf(""), settingsOf(javaMark+"=true"), settingsOf("connector.class=OwnSource")
	in06, in07 := state.Origin{Edition: "0.6", IsAfter03: true},
		state.Origin{Edition: "0.6", IsAfter03: true, HasDefaults: true}
	for name, c := range map[string]struct {
		stored       map[string]string
		chosen, want string
		origin       state.Origin
	}{
		"new":                   {},
		"new, with an edition":  {chosen: "0.5"},
		"purged by 0.5.0":       {origin: state.Origin{IsAfter03: true}},
		"offsets of 0.3.0":      {origin: state.Origin{HasOffsets: true}, want: of03},
		"purged, of 0.3.0":      {origin: state.Origin{Edition: "0.3"}, want: of03},
		"row of 0.3.0":          {stored: bare, want: of03},
		"replaced by 0.3.0":     {stored: bare, origin: in07, want: of03},
		"0.4.0 or 0.5.0":        {origin: state.Origin{IsAfter03: true, HasOffsets: true}, want: of05},
		"never started":         {stored: marked, origin: state.Origin{IsAfter03: true}, want: of05},
		"0.5, our names":        {stored: own, origin: state.Origin{Edition: "0.5", IsAfter03: true}, want: of05},
		"0.6":                   {stored: marked, origin: in06, want: of06},
		"0.6, chosen 0.4":       {stored: marked, chosen: "0.4", origin: in06, want: of05},
		"0.5, chosen 0.6":       {chosen: " 0.6", origin: state.Origin{Edition: "0.5", IsAfter03: true}, want: of06},
		"safe defaults":         {stored: own, origin: in07, want: of07},
		"safe defaults, chosen": {stored: own, chosen: "0.6", origin: in07, want: of06},
		"new, offsets lost":     {stored: Mark(bare, state.Format{})},
		"0.7, offsets lost":     {stored: Mark(bare, state.Format{granularity: "connect_logical"}), want: granularity},
		"0.3, offsets lost":     {stored: Mark(bare, state.Format{"behavior": "troupe"}), want: of03},
	} {
		f := testCatalog().Migrate(c.stored, c.chosen, c.origin)
		if got := strings.Join(slices.Sorted(maps.Keys(f)), " "); got != c.want || f == nil {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAFormatGivesDefaultsAndNoConsent(t *testing.T) {
	const mode = "bigint.unsigned.handling.mode"
	c, format := migratedCatalog(connect.Setting{Name: mode, Default: "precise"}), state.Format{mode: "long"}
	for class, want := range map[string]string{"Builtin": "long", "Builtin " + mode + "=precise": "precise",
		"OwnSource": "precise"} {
		settings := settingsOf("connector.class=" + class)
		p, err := c.PlanWith(settings, format)
		if err != nil {
			t.Fatal(err)
		}
		note := c.DescribeBehavior(settings, format)
		if p.Config.Text(mode) != want || p.Losses.Accepts(connect.Loss{Table: "t", Consent: mode + "=long"}) ||
			strings.Contains(note, mode+"=long") != (want == "long") {
			t.Errorf("%s has %s, and the note %q", class, p.Config.Text(mode), note)
		}
	}
}

func TestStoredSettingsLoseTheirEdition(t *testing.T) {
	const stored = " troupe.edition=0.5 __troupe.java=true interval.seconds=true snapshot.altered.scope=values " +
		"tables.merge=WARN rename.check=warn topic.collisions=warn"
	for class, want := range map[string]string{
		"Builtin":   " tables.merge=true rename.check=false topic.collisions=fail",
		"OwnSource": " interval.seconds=true snapshot.altered.scope=values tables.merge=WARN rename.check=warn topic.collisions=warn",
	} {
		got := migratedCatalog().Rewrite(settingsOf("connector.class=" + class + stored))
		if !maps.Equal(got, settingsOf("connector.class="+class+want)) {
			t.Errorf("%s has %v", class, got)
		}
	}
}

func TestATakeoverListsWhereThePipelineStops(t *testing.T) {
	c := migratedCatalog()
	c.Converters = convert.Classes()
	const json = "key.converter=org.apache.kafka.connect.json.JsonConverter value.converter=StringConverter "
	for text, want := range map[string]string{
		json: "see key.converter.replace.null.with.default]",
		json + "key.converter.replace.null.with.default=false":        "[]",
		json + "transforms=u transforms.u.type=ExtractNewRecordState": "has no row: see accept.loss]",
	} {
		p, err := c.Plan(settingsOf(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(p.Stops(false)); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %s", text, got)
		}
	}
}
