//go:build integration

package mirrorstate

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// groupSettings returns those of all groups from a cut, which has the hidden ones too.
func (s *site) groupSettings() string {
	var reply mirroring.Reply
	field := tagged.Field{Tag: protocol.MirroringTag, Unsupported: errors.ErrUnsupported}
	s.must(field.Ask(s.limited(), s.kafka, mirroring.Query{Cut: &mirroring.CutQuery{}}, &reply))
	if reply.Cut == nil {
		return ""
	}
	return fmt.Sprint(reply.Cut.GroupSettings)
}

func (s *site) cancelled() string {
	q, err := admin.NewClient(s.kafka).DescribeQueue(s.limited(), "workers")
	if err != nil || q.Records == nil {
		return fmt.Sprint(err)
	}
	return fmt.Sprint(q.Records.Cancelled)
}

func TestAQueueKeepsItsAuthorsAndItsStateOfLevel5(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, "authorizer.class.name=acl", "allow.everyone.if.no.acl.found=true"), startSite(t)
	a.troupe("topic create " + clock)
	a.fillQueue()
	a.troupe("queue cancel workers jobs/0@1")
	a.eventually("the cancelled jobs", "1", a.cancelled)
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	a.troupe("config unset group workers errors.deadletterqueue.copy.record.enable")
	b.awaitCut(a)
	want := a.groupSettings()
	if !strings.Contains(want, "author.of.errors.deadletterqueue.topic.name") || strings.Contains(want, "copy.record") {
		t.Fatalf("the source has %s", want)
	}
	b.troupe("mirror failover m --yes")
	b.eventually("the settings", want, b.groupSettings)
	b.eventually("the cancelled jobs", "1", b.cancelled)
}
