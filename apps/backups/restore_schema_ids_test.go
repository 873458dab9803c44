//go:build integration

package backups

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/message"
)

// storeSchemas writes versions with the IDs from 1 on. Each subject is followed by its schema.
func (h *harness) storeSchemas(pairs ...string) {
	h.CreateTopic(message.SchemasTopic, 1, "cleanup.policy=compact")
	for id := 1; len(pairs) > 0; id, pairs = id+1, pairs[2:] {
		h.Write(message.SchemasTopic, kgo.KeyStringRecord(
			fmt.Sprintf(`{"keytype":"SCHEMA","subject":%q,"version":%d}`, pairs[0], id),
			fmt.Sprintf(`{"subject":%q,"version":%d,"id":%[2]d,"schema":%q}`, pairs[0], id, pairs[1])))
	}
}

func TestASingleTopicIsComparedWithTheRegistry(t *testing.T) {
	h := start(t, noAutoCreation)
	h.storeSchemas("same-value", `"int"`, "orders-value", `"long"`, "shop.Event", `"bytes"`, "orders-key", `"float"`)
	for topic, value := range map[string]string{"same": "a", "orders": "a", "events": "\x00\x00\x00\x00\x03\x00"} {
		h.CreateTopic(topic, 1)
		h.write(topic, value)
	}
	h.create(CreateOptions{})
	only := func(topic string) RestoreOptions {
		return RestoreOptions{Topics: map[string]string{topic + "2": topic}}
	}
	if got := h.restore(h.store, only("orders")).Warnings; got != nil {
		t.Errorf("the same registry gives %q", got)
	}

	other := startAnother(t, noAutoCreation)
	other.storeSchemas("a-value", `{"type": "int"}`, "b-value", `"string"`, "c-value", `"boolean"`)
	other.refuses(h.store, only("orders"), "that this cluster lacks (id 4)")
	other.refuses(h.store, only("orders"), "other ones in this cluster (id 2)")
	other.refuses(h.store, only("events"), "other ones in this cluster (id 3)")
	if got := other.restore(h.store, only("same")).Warnings; got != nil {
		t.Errorf("another spelling of the schema gives %q", got)
	}
	anyway := only("orders")
	anyway.AllowSchemaMismatch = true
	other.expectWarning(other.restore(h.store, anyway), "other ones in this cluster (id 2)")
	other.expectRecords("orders2", h.records("orders"))
}
