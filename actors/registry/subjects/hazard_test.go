package subjects

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func avroRecord(fields ...string) Proposal {
	return Proposal{Text: `{"type":"record","name":"shop.Order","fields":[` + strings.Join(fields, ",") + `]}`}
}

func protoMessage(fields string) Proposal {
	return Proposal{Type: format.Protobuf, Text: `syntax = "proto3"; message Order { ` + fields + ` }`}
}

func decimal(precision, scale int) Proposal {
	return avroRecord(fmt.Sprintf(
		`{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}}`, precision, scale))
}

func TestHazards(t *testing.T) {
	const id, note = `{"name":"id","type":"long"}`, `{"name":"note","type":"string"`
	plain, optional, required := avroRecord(id), avroRecord(id, note+`,"default":""}`), avroRecord(id, note+`}`)
	topics := func(name string) *Topic {
		return map[string]*Topic{"orders": {UsesKeys: true}, "log": {}}[name]
	}
	for _, c := range []struct {
		name, subject string
		// versions ends with the proposal.
		versions []Proposal
		before   *Change
		harm     string
	}{
		{"a key changes", "orders-key", []Proposal{plain, optional}, nil, "each key would move"},
		{"a key that chooses nothing changes", "log-key", []Proposal{plain, optional}, nil, ""},
		{"a key is registered again", "orders-key", []Proposal{plain, optional, plain}, nil, ""},
		{"the first key", "orders-key", []Proposal{plain}, nil, ""},
		{"a field is added", "orders-value", []Proposal{plain, optional}, nil, ""},
		{"a scale changes", "orders-value", []Proposal{decimal(9, 2), decimal(9, 4)}, nil, "scale from 2 to 4"},
		{"a precision grows", "orders-value", []Proposal{decimal(9, 2), decimal(12, 2)}, nil, ""},
		{"a type's own subject", "orders-shop.Order", []Proposal{decimal(9, 2), decimal(9, 4)}, nil, "scale"},
		{"no such topic", "other-value", []Proposal{decimal(9, 2), decimal(9, 4)}, nil, ""},
		{"a scale has changed before", "orders-value",
			[]Proposal{decimal(9, 2), decimal(9, 4), decimal(12, 4)}, nil, ""},
		{"numbers are swapped", "orders-value", []Proposal{protoMessage("int64 net = 1; int64 tax = 2;"),
			protoMessage("int64 net = 2; int64 tax = 1;")}, nil, "changes its number"},
		{"an old version is unreadable", "orders-value", []Proposal{plain, optional, required}, nil,
			"cannot read records of version 1"},
		{"that version is deleted", "orders-value", []Proposal{plain, optional, required},
			&Change{Action: DeleteVersion, Subject: "orders-value", Version: 1}, ""},
		{"the subject has a level", "orders-key", []Proposal{plain, optional},
			setting("orders-key", "compatibility", `"BACKWARD"`), ""},
		{"the registry has a level", "orders-key", []Proposal{plain, optional},
			setting("", "compatibility", `"BACKWARD"`), ""},
		{"another setting", "orders-key", []Proposal{plain, optional}, setting("", "normalize", "true"), "move"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h, last := newHistory(t), len(c.versions)-1
			for _, p := range c.versions[:last] {
				h.change(Change{Action: Register, Subject: c.subject, Schema: &p})
			}
			if c.before != nil {
				h.change(*c.before)
			}
			got, err := h.rules().FindHazard(c.subject, c.versions[last], topics)
			if err != nil || (got == nil) != (c.harm == "") || (got != nil && !strings.Contains(got.Harm, c.harm)) {
				t.Errorf("got %+v, %v; want %q", got, err, c.harm)
			}
			// The level alone accepts it.
			h.change(Change{Action: Register, Subject: c.subject, Schema: &c.versions[last]})
		})
	}
}

func setting(subject, name, value string) *Change {
	return &Change{Action: SetConfig, Subject: subject, Config: map[string]json.RawMessage{name: []byte(value)}}
}
