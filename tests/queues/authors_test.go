//go:build integration

package queues

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestDeadLettersNeedTheRightToRead(t *testing.T) {
	startNode(t, "authorizer.class.name=acl", "allow.everyone.if.no.acl.found=true").runAll(t, []scenario{
		{"settings", settingsWithoutTheRight},
		{"revoked", lettersAfterARevocation},
		{"restored", lettersOfARestoredAuthor},
	})
}

// forbidReading leaves the client all other rights to the topic, and returns the denial.
func (q *queue) forbidReading() *kadm.ACLBuilder {
	q.Helper()
	rule := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Topics(q.topic).ResourcePatternType(kadm.ACLPatternLiteral)
	}
	denial := rule().Deny("User:ANONYMOUS").DenyHosts("*").Operations(kadm.OpRead)
	for _, one := range []*kadm.ACLBuilder{rule().Allow("User:ANONYMOUS").Operations(kadm.OpAll), denial} {
		_, err := q.admin.CreateACLs(q.limited(), one)
		q.must(err)
	}
	return denial
}

func (q *queue) awaitRefusedLetter() {
	q.Helper()
	q.awaitState("a letter is refused", func(s protocol.QueueState) bool {
		return s.DeadPending == 1 && strings.Contains(s.DeadLetterProblem, "may not read the topic "+q.topic)
	})
	if all := q.Node(1).ReadAll(q.T, q.deadLetterTopic(), 1); len(all) > 0 {
		q.Fatalf("there are %d letters", len(all))
	}
}

func settingsWithoutTheRight(q *queue) {
	q.keepDeadLetters()
	q.startIfNew()
	q.forbidReading()
	for _, s := range []string{"errors.deadletterqueue.topic.name=dlq.other", copiesRecord, "share.record.ttl.ms=1",
		"share.delivery.count.limit=2", "share.retention.hold.enable=true"} {
		q.fails(q.alter(kmsg.ConfigResourceTypeGroupConfig, q.group, s), kerr.TopicAuthorizationFailed)
	}
	target := kmsg.AlterConfigsRequestResourceConfig{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.other")}
	legacy := kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceName: q.group,
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, Configs: []kmsg.AlterConfigsRequestResourceConfig{target}}}}
	r, err := legacy.RequestWith(q.limited(), q.client)
	q.must(err)
	q.fails(kerr.ErrorForCode(r.Resources[0].ErrorCode), kerr.TopicAuthorizationFailed)
	q.set("share.retry.backoff.ms=5")
}

func lettersAfterARevocation(q *queue) {
	q.keepDeadLetters()
	q.startIfNew()
	q.set("share.record.ttl.ms=1")
	denial := q.forbidReading()
	q.produce(job(""))
	q.awaitRefusedLetter()
	_, err := q.admin.DeleteACLs(q.limited(), denial)
	q.must(err)
	if letter := q.deadLetters(1)[0]; string(letter.Value) != padding {
		q.Errorf("the letter lacks its record: %+v", letter)
	}
}

// lettersOfARestoredAuthor configures a group before it has topics, as a restore does.
func lettersOfARestoredAuthor(q *queue) {
	const author = "author.of.errors.deadletterqueue.copy.record.enable="
	_, err := q.admin.DeleteACLs(q.limited(), q.forbidReading())
	q.must(err)
	q.keepDeadLetters()
	q.set(copiesRecord, author+`[{"principal":"User:other"}]`)
	q.set(author+"[]", "share.record.ttl.ms=1") // neither replaces that author
	q.startIfNew()
	q.produce(job(""))
	q.awaitRefusedLetter()
	q.set(copiesRecord)
	q.deadLetters(1)
}
