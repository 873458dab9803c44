package kafka

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// ownCase is an operation as it is released. It takes no value from the table.
type ownCase struct {
	tag         uint32
	name, query string
	// needs has words of ownRights, "lease" and "leader".
	needs string
}

var ownCases = []ownCase{
	{10100, "Report", `{"report":true}`, "describe"},
	{10100, "Node", `{"node":true}`, "describe"},
	{10100, "Users", `{"users":true}`, "describe"},
	{10100, "Sizes", `{"sizes":true}`, "describe"},
	{10100, "Tiers", `{"tiers":true}`, "describe"},
	{10100, "Topic", `{"topic":"t"}`, "topic"},
	{10100, "ClientsOf", `{"clients_of":"t"}`, "describe topic"},
	{10100, "Group", `{"group":"g"}`, "group"},
	{10100, "Trends", `{"trends":true}`, ""},
	{10100, "WaitsOf", `{"waits_of":["g"]}`, ""},
	{10100, "Partitions", `{"partitions":true}`, ""},
	{10100, "Usage", `{"usage":true}`, ""},
	{10100, "Throttles", `{"throttles":true}`, ""},
	{10100, "", `{"later":1}`, ""},

	{10800, "List", `{"list":true}`, "lease"},
	{10800, "", `{"later":1}`, ""},
	{10600, "Undelete", `{"undelete":{"id":"x","name":"t"}}`, "alter lease"},
	{10600, "List", `{"list":{}}`, "lease"},
	{10600, "Measure", `{"measure":{}}`, "lease"},
	{10600, "Retention", `{"retention":true}`, ""},
	{10600, "", `{"later":1}`, ""},

	{10200, "Metadata", `{"metadata":true}`, "alter lease"},
	{10200, "Bounds", `{"bounds":1,"cut":7}`, "alter lease"},
	{10200, "Hold", `{"hold":{"token":7,"partitions":{"t":[0]}}}`, "alter lease"},
	{10200, "Pause", `{"pause":{"token":7}}`, "alter lease"},
	{10200, "Resume", `{"resume":7}`, "alter lease"},
	{10200, "", `{"later":1}`, "alter lease"},

	{10900, "Check", `{"check":[{}]}`, "alter lease"},
	{10900, "Reader", `{"reader":{}}`, "describe lease"},
	{10900, "ACLs", `{"acls":true}`, ""},
	{10900, "Quotas", `{"quotas":true}`, ""},
	{10900, "Decide", `{"decide":[{}]}`, ""},
	{10900, "", `{"later":1}`, ""},

	{10300, "Status", `{"status":{}}`, "alter lease"},
	{10300, "Rights", `{"rights":{}}`, "alter lease"},
	{10300, "DeletedUsers", `{"deleted_users":["ann"]}`, "alter lease"},
	{10300, "TakeOver", `{"take_over":true}`, "alter lease"},
	{10300, "Begin", `{"begin":{}}`, "alter lease"},
	{10300, "Append", `{"append":{}}`, "alter lease"},
	{10300, "State", `{"state":{}}`, "alter lease"},
	{10300, "Share", `{"share":{}}`, "alter lease"},
	{10300, "Users", `{"users":[]}`, "alter lease"},
	{10300, "Finish", `{"finish":{}}`, "alter lease"},
	{10300, "", `{"later":1}`, "alter lease"},

	{10400, "Job", `{"job":{"op":"promote","mirror":"m","topics":["t"]}}`, "alter lease leader"},
	{10400, "Status", `{"status":{}}`, "describe lease leader"},
	{10400, "", `{"later":1}`, ""},

	{10401, "Cut", `{"cut":{}}`, "describe lease leader"},
	{10401, "Takeover", `{"takeover":{}}`, "describe lease"},
	{10401, "Set", `{"set":{}}`, "describe alter lease"},
	{10401, "Topics", `{"topics":{}}`, "describe alter lease"},
	{10401, "CommitCut", `{"commit_cut":{}}`, "describe alter lease"},
	{10401, "Progress", `{"progress":{}}`, "describe alter lease"},
	{10401, "States", `{"states":[{}]}`, "describe alter lease"},
	{10401, "Appends", `{"appends":[{}]}`, "describe alter lease"},
	{10401, "Rights", `{"rights":"other"}`, "describe lease"},
	{10401, "Accounts", `{"accounts":{}}`, "describe alter lease"},
	{10401, "Credentials", `{"credentials":[]}`, "describe alter lease"},
	{10401, "", `{"later":1}`, "describe alter lease"},

	{10500, "Action", `{"group":"g","action":"retry"}`, "lease"},
	{10500, "", `{"later":1}`, ""},

	{10700, "Set", `{"set":{"name":"ann"}}`, "alter lease"},
	{10700, "Lift", `{"lift":"ann"}`, "alter lease"},
	{10700, "List", `{"list":true}`, "describe lease"},
	{10700, "Find", `{"find":"ann"}`, "describe lease"},
	{10700, "Check", `{"check":{"principal":"User:ann"}}`, "lease"},
	{10700, "", `{"later":1}`, ""},
}

var ownRights = map[string]struct {
	op   kmsg.ACLOperation
	kind kmsg.ACLResourceType
	name string
}{
	"describe": {kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, message.ClusterResource},
	"alter":    {kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, message.ClusterResource},
	"topic":    {kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "t"},
	"group":    {kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "g"},
}

// lacking returns a connection that meets all needs but some: those of an ownCase, and "login".
// Other actors never answer it in time.
func lacking(t *testing.T, lacks string) *harness {
	var records []message.MetadataRecord
	for word, right := range ownRights {
		r := rule(right.op, right.name)
		r.ResourceType = right.kind
		if strings.Contains(lacks, word) {
			r.Permission = kmsg.ACLPermissionTypeDeny
		}
		records = append(records, r)
	}
	img := cluster(map[string]int{"t": 1, txnTopic: 1}, records...).WithLeader(me)
	if strings.Contains(lacks, "leader") {
		img = img.WithLeader(2)
	}
	isRevoked := strings.Contains(lacks, "login")
	h := newHarness(t, img, guarded, func(o *Options) {
		o.Mirrors = &fakeMirrors{cut: wholeCut()}
		o.Vitals = &Vitals{Answer: func(vitals.Query, Visible) vitals.Reply { return vitals.Reply{Clock: noon} }}
		if isRevoked {
			o.SASL = &auth.Settings{Mechanisms: []auth.Mechanism{auth.SCRAM(message.SCRAMSHA256, "ann", "first")}}
			o.Static = o.Static.With(setting.ChangedPasswordDisconnect, "false")
		}
	})
	if isRevoked {
		logInAndLosePassword(h)
	}
	if strings.Contains(lacks, "lease") {
		h.views[message.BrokerAt(me)] = woken(h.image())
	}
	h.views[address("t", 0)] = newLog(1)
	h.reply = answering(&stage.TimedOut{})
	audited(h)
	return h
}

func logInAndLosePassword(h *harness) {
	handshake(h, "SCRAM-SHA-256", 1)
	session, token, err := scram.Auth{User: "ann", Pass: "first"}.AsSha256Mechanism().Authenticate(h.t.Context(), "")
	for done := false; !done && err == nil; {
		done, token, err = session.Challenge(authenticate(h, string(token)).SASLAuthBytes)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	next := message.SCRAMCredential{User: "ann", Mechanism: message.SCRAMSHA256}
	h.views[message.BrokerAt(me)] = with(h.image(), &message.SCRAMRecord{SCRAMCredential: next})
}

// ownCode sends a query, and returns the code with which its reply refuses it.
func (h *harness) ownCode(tag uint32, query string) message.Code {
	h.t.Helper()
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(tag, []byte(query))
	body, _ := protocol.Field(&call(h, q, kmsg.NewPtrDescribeClusterResponse(), 1).UnknownTags, tag)
	var reply struct {
		Problem       message.Problem
		Code, Refused message.Code
	}
	if err := json.Unmarshal(body, &reply); err != nil {
		h.t.Fatal(err)
	}
	return cmp.Or(reply.Problem.Code, reply.Code, reply.Refused)
}

func TestEachPartOfAVitalsQueryNeedsItsRight(t *testing.T) {
	for lacks, want := range map[string]struct {
		code    message.Code
		denials int
	}{
		"alter":          {message.OK, 0},
		"describe topic": {message.ClusterAuthorizationFailed, 0},
		"topic group":    {message.TopicAuthorizationFailed, 2},
		"group":          {message.GroupAuthorizationFailed, 1},
	} {
		h := lacking(t, lacks)
		got := h.ownCode(10100, `{"trends":true,"report":true,"topic":"t","group":"g"}`)
		if got != want.code || strings.Count(h.logged.String(), "access denied") != want.denials {
			t.Errorf("without %s the code is %d, want %+v; the log is\n%s", lacks, got, want, &h.logged)
		}
	}
}

func TestLargeQueriesAreDecodedOnlyWithARight(t *testing.T) {
	for _, tag := range []uint32{10200, 10300, 10401} {
		got := lacking(t, "describe alter").ownCode(tag, "{")
		if got != message.ClusterAuthorizationFailed {
			t.Errorf("the tag %d gets the code %d", tag, got)
		}
	}
}

// failingStore fails to be taken over, unless err is nil.
type failingStore struct{ err error }

func (failingStore) Read(string) (StoredBackup, error) { return StoredBackup{}, nil }
func (s failingStore) TakeOver() error                 { return s.err }
func (failingStore) IsPermanent(error) bool            { return false }

func TestAFailedTakeOverIsLoggedAsUnconfirmed(t *testing.T) {
	for _, err := range []error{nil, errors.New("no answer")} {
		h := lacking(t, "")
		h.actor.(*connection).opts.BackupTiers = failingStore{err}
		h.ownCode(10300, `{"take_over":true}`)
		expectLogged(t, h, "take over the object store")
		if strings.Contains(h.logged.String(), "result=unknown") != (err != nil) {
			t.Errorf("after the error %v the log is\n%s", err, &h.logged)
		}
	}
}
