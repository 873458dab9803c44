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

// someTopics has the topics orders, log and events.
type someTopics struct{}

func (someTopics) Find(name string) *Topic {
	return map[string]*Topic{"orders": {UsesKeys: true}, "log": {}, "events": {}}[name]
}

func (someTopics) WithRecordNames() []string { return []string{"events"} }

func TestHazards(t *testing.T) {
	const id, note = `{"name":"id","type":"long"}`, `{"name":"note","type":"string"`
	plain, optional, required := avroRecord(id), avroRecord(id, note+`,"default":""}`), avroRecord(id, note+`}`)
	amount := func(kind string) Proposal { return avroRecord(`{"name":"amount","type":"` + kind + `"}`) }
	withNote, without := protoMessage("int64 id = 1; string note = 2;"), protoMessage("int64 id = 1;")
	withCoupon := protoMessage("int64 id = 1; string coupon = 2;")
	states := func(more string) Proposal { return protoMessage("enum S { NEW = 0; " + more + " } S s = 1;") }
	second := func(kind string) Proposal { return protoMessage("} message Refund { " + kind + " sum = 1;") }
	deleteKeys := &Change{Action: DeleteSubject, Subject: "orders-key"}
	deleteValues := &Change{Action: DeleteSubject, Subject: "orders-value"}
	deleteVersion := func(n int32) *Change {
		return &Change{Action: DeleteVersion, Subject: "orders-value", Version: n}
	}
	level := func(subject, name string) *Change { return setting(subject, "compatibility", `"`+name+`"`) }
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
		{"a strict level", "orders-key", []Proposal{plain, optional}, level("", "FULL_TRANSITIVE"), "move"},
		{"a subject's strict level", "orders-value", []Proposal{decimal(9, 2), decimal(9, 4)},
			level("orders-value", "BACKWARD_TRANSITIVE"), "scale"},
		{"a level for old readers", "orders-key", []Proposal{plain, optional}, level("", "FORWARD"), ""},
		{"no level", "orders-key", []Proposal{plain, optional}, level("", "NONE"), ""},

		{"a deleted key changes", "orders-key", []Proposal{plain, optional}, deleteKeys, "move"},
		{"a deleted key returns", "orders-key", []Proposal{plain, plain}, deleteKeys, ""},
		{"a deleted scale changes", "orders-value", []Proposal{decimal(9, 2), decimal(9, 4)}, deleteValues,
			"misread records of the soft-deleted version 1"},
		{"a deleted scale returns", "orders-value", []Proposal{decimal(9, 2), decimal(9, 4), decimal(9, 2)},
			deleteValues, ""},
		{"a deletion for an incompatible version", "orders-value", []Proposal{plain, required}, deleteValues, ""},
		{"a changed scale is taken back", "orders-value", []Proposal{decimal(9, 2), decimal(9, 4), decimal(12, 2)},
			deleteVersion(2), ""},

		{"a number is reused", "orders-value", []Proposal{withNote, without, withCoupon}, nil,
			"Order.coupon takes the number 2, so consumers would find the removed note in it, in records of version 1"},
		{"it gets another type", "orders-value",
			[]Proposal{withNote, without, protoMessage("int64 id = 1; int64 tax = 2;")}, nil, "from string to int64"},
		{"a deleted version had it", "orders-value", []Proposal{withNote, without, withCoupon}, deleteVersion(1),
			"takes the number 2"},
		{"an enum's number is reused", "orders-value", []Proposal{states("PAID = 1;"), states(""), states("LOST = 1;")},
			nil, "Order.S.LOST takes the number 1"},
		{"a field is renamed", "orders-value", []Proposal{without, withNote, withCoupon}, nil, ""},
		{"a renamed field returns", "orders-value",
			[]Proposal{withNote, withCoupon, without, protoMessage("string coupon = 2;")}, nil, ""},

		{"a long is rounded", "orders-value", []Proposal{amount("long"), amount("double")}, nil, "rounds large"},
		{"an int is rounded", "orders-value", []Proposal{amount("int"), amount("float")}, nil, "rounds large"},
		{"an int fits", "orders-value", []Proposal{amount("int"), amount("double")}, nil, ""},

		{"a later message's subject", "orders-Refund", []Proposal{second("int64"), second("int32")}, nil, "to int32"},
		{"a record's name", "shop.Order", []Proposal{decimal(9, 2), decimal(9, 4)}, nil, "topic events has records"},
		{"another name", "Order", []Proposal{decimal(9, 2), decimal(9, 4)}, nil, ""},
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
			got, err := h.rules().FindHazards(c.subject, c.versions[last], someTopics{})
			if err != nil || (got == nil) != (c.harm == "") ||
				(got != nil && !strings.Contains(got[0].Reason(), c.harm)) {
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
