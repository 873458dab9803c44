package apply

import (
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/apps/apply/plan"
)

func TestTheRowsOfBothKindsOfWorkersAreRead(t *testing.T) {
	connectors := map[string]plan.ConnectorState{}
	for key, value := range map[string]string{
		"connector-own":                                          `{"settings":{"topics":"a"},"tasks":1,"target":"RUNNING"}`,
		`{"connector":"connector-own","task":0}`:                 `{"state":"RUNNING"}`,
		`{"connector":"connector-own","task":0,"topic":"b"}`:     `{"state":""}`,
		`{"connector":"connector-own","task":0,"topic":"reset"}`: "",
		"connector-java":                                         `{"properties":{"topics":"c"}}`,
		"task-java-0":                                            `{"properties":{"topics":"outdated"}}`,
		"status-topic-d:connector-java":                          `{"topic":{"name":"d","connector":"java","task":0}}`,
	} {
		addWorkerRow(connectors, key, []byte(value))
	}
	for name, want := range map[string]string{"connector-own": "map[topics:a] [b]", "java": "map[topics:c] [d]"} {
		if got := fmt.Sprint(connectors[name].Stored, " ", connectors[name].Topics); got != want {
			t.Errorf("%s has %s, want %s", name, got, want)
		}
	}
}
