package plan

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func testCatalog() *Catalog {
	source := &connect.Connector{Class: "org.example.TableConnector", Aliases: []string{"OwnSource"},
		OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) { return nil, nil },
		Settings:   []connect.Setting{{Name: "mode", Default: "own"}, {Name: "column.exclude.list"}},
		Java: []connect.JavaClass{{Name: "org.example.TableConnector", IsComplete: true, Defaults: map[string]string{"mode": "java"},
			Settings: append(connect.Ignored("pool.password"), connect.Setting{Name: "scripts", Default: "false", Refusal: "it needs Java"})}}}
	converter := &connect.Class[connect.Converter]{Name: "Plain", New: func(connect.Use) (connect.Converter, error) { return nil, nil }}
	return &Catalog{Connectors: []*connect.Connector{source}, Converters: []*connect.Class[connect.Converter]{converter}}
}

func settingsOf(text string) map[string]string {
	all := map[string]string{"name": "a", "connector.class": "org.example.TableConnector"}
	for setting := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(setting, "=")
		all[name] = value
	}
	return all
}

func TestClassNameChoosesDefaults(t *testing.T) {
	const java, own = "java bytes", "own value"
	c := testCatalog()
	for text, want := range map[string][2]string{ // for a new connector, and one of release 0.3.0
		"":                                    {java, own},
		"connector.class=TableConnector":      {java, own},
		"connector.class=Table":               {own, own},
		"connector.class=OwnSource":           {own, own},
		"behavior=troupe":                     {own, own},
		"connector.class=Table behavior=Java": {java, java},
	} {
		for i, format := range []state.Format{{}, {"behavior": "troupe"}} {
			p, err := c.PlanWith(settingsOf(text), format)
			if err != nil {
				t.Fatal(err)
			}
			if got := p.Config.Text("mode") + " " + p.Config.Text("key.partitioning"); got != want[i] {
				t.Errorf("%s with %v has the defaults %q, want %q", text, format, got, want[i])
			}
		}
	}
}

func TestSettingIsHarmlessOrRefused(t *testing.T) {
	c := testCatalog()
	for text, want := range map[string]string{
		"scripts=FALSE pool.password=${X}":                          "",
		"connector.class=OwnSource _comment=${vault:a:b}":           "warning _comment: it is a comment",
		"errors.deadletterqueue.topic.name=dead":                    "warning errors.deadletterqueue.topic.name: it only applies to sinks",
		"producer.override.acks=1":                                  "warning producer.override.acks: it only tunes",
		"producer.override.linger.ms=5":                             "",
		"admin.override.linger.ms=5":                                "warning admin.override.linger.ms: it only",
		"producer.override.fetch.a=1":                               "refused producer.override.fetch.a: it is not",
		"task.max=2":                                                "warning task.max: Java's class has no such setting either: is tasks.max meant?",
		"transforms.off.type=a.B":                                   "warning transforms.off.type: it has no effect",
		"transforms.off.type=a.MaskField$Value":                     "refused transforms.off.type: it has no effect",
		"transforms.o.type=ReplaceField$Key transforms.o.exclude=a": "refused transforms.o.type: it has no effect",
		"transforms.o.type=ReplaceField$Key":                        "warning transforms.o.type: it has no effect",
		"connector.class=OwnSource colour=red":                      "refused colour: this setting is not supported",
		"scripts=true":                                              "refused scripts: it needs Java",
		"column.exlude.list=a":                                      "refused column.exlude.list: there is no such setting",
		"column.mask.everything=a":                                  "refused column.mask.everything: this setting is not supported",
		"producer.override.sasl.jaas.config=x":                      "refused producer.override.sasl.jaas.config: tasks connect as their worker",
		"producer.override.interceptor.classes=com.a.Encrypt":       "refused producer.override.interceptor.classes: it is not supported",
		"transforms=a transforms.a.type=com.a.B": `refused transforms.a.type: there is no class "com.a.B", and Java plug-ins cannot be loaded: ` +
			connect.AdviceJavaWorker,
	} {
		var got string
		if p, err := c.Plan(settingsOf(text)); err != nil {
			got = "refused " + err.Error()
		} else if len(p.Warnings) > 0 {
			got = "warning " + p.Warnings.Error()
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" || strings.Contains(got, "remove") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestIgnoredSecretsAreHidden(t *testing.T) {
	c := testCatalog()
	if got, want := fmt.Sprint(c.Hide(settingsOf("pool.password=hush"))),
		fmt.Sprint(settingsOf("pool.password="+Hidden)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTopicCreationGroups(t *testing.T) {
	p, err := testCatalog().Plan(settingsOf(strings.ReplaceAll("@default.partitions=2 @default.replication.factor=3 @default.retention.ms=5 "+
		"@groups=big @big.include=a.*,b @big.exclude=ax @big.partitions=9 @big.cleanup.policy=compact", "@", creationPrefix)))
	if err != nil {
		t.Fatal(err)
	}
	const big, usual = "9 3 map[cleanup.policy:compact]", "2 3 map[retention.ms:5]"
	for topic, want := range map[string]string{"ab": big, "b": big, "ax": usual, "bb": usual} {
		if s := p.TopicSpec(topic); fmt.Sprint(s.Partitions, s.Replicas, s.Settings) != want {
			t.Errorf("%s gets %+v, want %s", topic, s, want)
		}
	}
}
