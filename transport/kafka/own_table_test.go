package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// TestOwnRequestsAreRefusedWithoutTheirNeeds takes one need after the other from each row. Its
// handler must run exactly if the row's ownCase does not have that need.
func TestOwnRequestsAreRefusedWithoutTheirNeeds(t *testing.T) {
	untried := slices.Clone(ownCases)
	for _, tag := range ownTags {
		for i, row := range tag.operations {
			at := slices.IndexFunc(untried, func(c ownCase) bool { return c.tag == tag.tag && c.name == row.name })
			if at < 0 {
				t.Errorf("the row %q of the tag %d needs an entry in ownCases", row.name, tag.tag)
				continue
			}
			t.Run(fmt.Sprint(tag.tag, row.name), func(t *testing.T) { tryRow(t, &tag.operations[i], untried[at]) })
			untried = slices.Delete(untried, at, at+1)
		}
	}
	if len(untried) > 0 {
		t.Errorf("the table has no rows for %+v", untried)
	}
}

func tryRow(t *testing.T, row *ownOperation, want ownCase) {
	handle, isHandled := row.handle, false
	defer func() { row.handle = handle }()
	row.handle = func(c stage.Context, q ownRequest, query any) {
		isHandled = true
		handle(c, q, query)
	}
	try := func(lacks string, isRefused bool, code message.Code) (logged string) {
		isHandled = false
		h := lacking(t, lacks)
		if got := h.ownCode(want.tag, want.query); isHandled == isRefused || (isRefused && got != code) {
			t.Errorf("without %q: handled: %t, code %d; want a refusal with %d: %t",
				lacks, isHandled, got, code, isRefused)
		}
		return h.logged.String()
	}
	has := func(need string) bool { return strings.Contains(want.needs, need) }
	for right, code := range map[string]message.Code{
		"describe": message.ClusterAuthorizationFailed, "alter": message.ClusterAuthorizationFailed,
		"topic": message.TopicAuthorizationFailed, "group": message.GroupAuthorizationFailed,
	} {
		logged := try(right, has(right), code)
		isQuiet := (want.tag == 10100 || want.name == "Find") && right == "describe"
		if strings.Contains(logged, "access denied") != (has(right) && !isQuiet) {
			t.Errorf("without %q the audit log is\n%s", right, logged)
		}
	}
	try("lease", has("lease"), message.BrokerNotAvailable)
	try("login", has("lease"), message.ClusterAuthorizationFailed)
	try("leader", has("leader"), message.NotController)
	try("", false, message.OK)
}

func TestEachOwnOperationHasARow(t *testing.T) {
	// These fields only qualify an operation.
	arguments := map[uint32][]string{10100: {"Only"}, 10200: {"Cut"}, 10401: {"Ticket"},
		10500: {"Group", "Topic", "Job", "Discard", "DryRun", "Ends"}}
	for _, tag := range ownTags {
		for field := range tag.query.Fields() {
			hasRow := slices.ContainsFunc(tag.operations, func(row ownOperation) bool { return row.name == field.Name })
			if hasRow == slices.Contains(arguments[tag.tag], field.Name) {
				t.Errorf("%s.%s must have a row in ownTags, or else be an argument", tag.query, field.Name)
			}
		}
		if tag.operations[len(tag.operations)-1].name != anyQuery {
			t.Errorf("the rows of %s do not end with anyQuery", tag.query)
		}
	}
}

func TestOwnQueriesAreJSONOfALimitedSize(t *testing.T) {
	limits := map[uint32]int{10100: 256 << 10, 10200: 256 << 10, 10300: 4 << 20, 10400: 2 << 20, 10401: 64 << 20,
		10500: 2 << 20, 10600: 16 << 10, 10700: 128 << 10, 10800: 1 << 10, 10900: 256 << 10}
	for _, tag := range ownTags {
		if tag.bytesMax != limits[tag.tag] {
			t.Errorf("the tag %d takes %d bytes, want %d", tag.tag, tag.bytesMax, limits[tag.tag])
		}
		if got := lacking(t, "").ownCode(tag.tag, "{"); got != message.InvalidRequest {
			t.Errorf("invalid JSON in the tag %d gets the code %d", tag.tag, got)
		}
	}
	h, longest := lacking(t, ""), fmt.Sprintf("%*s", limits[10200], `{"resume":7}`)
	fits, exceeds := h.ownCode(10200, longest), h.ownCode(10200, longest+" ")
	if fits != message.OK || exceeds != message.InvalidRequest {
		t.Errorf("the longest query gets the code %d, and a longer one %d", fits, exceeds)
	}
}
