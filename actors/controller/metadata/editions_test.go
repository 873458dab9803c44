package metadata

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

const setLetters = " set:errors.deadletterqueue.topic.name=dlq.q"

func (c guardedCluster) wantEdition(group, stored string, keepsRecords bool) {
	c.t.Helper()
	own := c.image.Config(message.ResourceGroup, group)
	if own[setting.Edition] != stored || c.image.KeepsRecords(group) != keepsRecords {
		c.t.Errorf("%s has %v, and keeps records: %t", group, own, c.image.KeepsRecords(group))
	}
}

func TestQueuesOfLevel4KeepTheirEdition(t *testing.T) {
	c := newGuardedCluster(t, message.Level4)
	c.alter("group/old"+setLetters, "")
	c.alter("group/plain set:share.auto.offset.reset=earliest", "")
	c.wantEdition("old", "", false)
	c.want(c.setLevel(message.Level6), "")
	c.alter("group/new"+setLetters, "")
	c.wantEdition("new", "", true)
	c.wantEdition("plain", "", false)
	for change, keepsRecords := range map[string]bool{
		"": false, " set:share.retention.letters.enable=true": true, " set:share.retention.hold.enable=true": true,
	} {
		c.alter("group/old"+setLetters+change+" replace", "")
		c.wantEdition("old", "0.4", keepsRecords)
		if got := c.image.Share("old", setting.Layers{}).RemovalLetters; got != keepsRecords {
			t.Errorf("%q gives letters: %t", change, got)
		}
	}
}

func TestLevel5StoresNoEdition(t *testing.T) {
	c := newGuardedCluster(t, message.Level4)
	c.alter("group/old"+setLetters, "")
	c.want(c.setLevel(message.Level5), "")
	c.alter("group/old set:share.edition=0.4", "level 6")
	c.alter("group/old set:share.delay.max.ms=-1", "level 6")
	c.want(c.setLevel(message.Level6), "")
	c.wantEdition("old", "", true)
}
