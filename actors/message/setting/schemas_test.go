package setting

import (
	"strings"
	"testing"
)

func TestStrictestSchemaSettingHolds(t *testing.T) {
	id, payload := SchemaRule{ValidateID, TopicName}, SchemaRule{ValidatePayload, TopicName}
	for settings, want := range map[string]SchemaValidation{
		"": {},
		"confluent.value.subject.name.strategy=RecordNameStrategy":                {},
		"confluent.key.schema.validation=TRUE":                                    {Key: id},
		"redpanda.value.schema.id.validation=true schema.value.validation=none":   {Value: id},
		"confluent.value.schema.validation=false schema.value.validation=Payload": {Value: payload},
		"schema.key.validation=id redpanda.key.subject.name.strategy=" + strategyPackage + "RecordNameStrategy": {
			Key: SchemaRule{ValidateID, RecordName}},
		"schema.key.validation=id redpanda.key.subject.name.strategy=TopicNameStrategy " +
			"confluent.key.subject.name.strategy=TopicRecordNameStrategy": {Key: SchemaRule{ValidateID, TopicName | TopicRecordName}},
		"confluent.schema.validation.context.name=default":  {},
		"confluent.schema.validation.context.name=.":        {},
		"confluent.schema.validation.context.name=.default": {Context: ":.default:"},
		"confluent.schema.validation.context.name=eu":       {Context: ":.eu:"},
		"confluent.schema.validation.context.name=:.eu.1:":  {Context: ":.eu.1:"},
	} {
		own := map[string]string{}
		for one := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(one, "=")
			s, err := Find(OfTopic, name)
			if err != nil || s.Check(value) != nil {
				t.Fatalf("%s is refused", one)
			}
			own[name] = value
		}
		if got := TopicFrom(own, Layers{}).Schemas; got != want {
			t.Errorf("%s: %+v, want %+v", settings, got, want)
		}
	}
}

func TestSchemaSettingsThatCannotHoldAreRefused(t *testing.T) {
	for name, value := range map[string]string{
		"schema.value.validation":                  "true",
		"confluent.value.subject.name.strategy":    "com.example.TopicNameStrategy",
		"confluent.schema.validation.context.name": "a:b",
	} {
		if s, _ := Lookup(OfTopic, name); s.Check(value) == nil {
			t.Errorf("%s=%s is accepted", name, value)
		}
	}
	if CheckDynamic("schema.value.validation", "payload") == nil {
		t.Error("a broker accepts a setting that only topics have")
	}
}
