package metadata

import (
	"fmt"
	"maps"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// storedAt returns three registered nodes, in metadata with no more than the release of a level has
// written. Its operator holds that level.
func storedAt(t *testing.T, level message.Level) guardedCluster {
	c := guardedCluster{newMixedCluster(t, 1, 2, 3)}
	gone := []string{message.LevelFeature, message.ReplicatedFeature}
	if level < groupProtocolsLevel {
		gone = append(gone, message.ShareVersionFeature, message.StreamsVersionFeature)
	}
	for _, name := range gone {
		c.mixedCluster.apply(&message.FeatureRecord{Name: name, Gone: true})
	}
	var endpoints []message.Endpoint
	if level >= 3 {
		endpoints = append(endpoints, message.Release{Level: level, Hold: level}.Endpoint())
		c.mixedCluster.apply(&message.FeatureRecord{Name: message.LevelFeature, Level: int16(level)})
	}
	for n := range message.NodeID(3) {
		c.mixedCluster.apply(&message.BrokerRecord{Node: n + 1, Epoch: 1, Endpoints: endpoints})
	}
	return c
}

// storeGroup stores a dead-letter topic for a group, and further names with their values.
func (c guardedCluster) storeGroup(group string, pairs ...string) {
	of := message.Resource{Kind: message.ResourceGroup, Name: group}
	pairs = append(pairs, setting.DeadLetterTopic, "dlq.q")
	for i := 0; i < len(pairs); i += 2 {
		c.mixedCluster.apply(&message.ConfigRecord{Resource: of, Key: pairs[i], Value: &pairs[i+1]})
	}
}

func (c guardedCluster) startAll() {
	for n := range message.NodeID(3) {
		c.want(c.start(n+1, 0), "")
	}
}

// effective returns the features and the value of every broker setting.
func effective(img *image.Image) map[string]string {
	all, l := map[string]string{}, img.Layers(1, setting.Values{})
	for _, s := range setting.All(setting.OfBroker) {
		all[s.Name] = l.Text(s.Name)
	}
	for _, f := range message.SupportedFeatures() {
		all[f.Name] = fmt.Sprint(img.Feature(f.Name))
	}
	return all
}

func TestAClusterOfAnyAgeHasTheDefaultsOfANewOne(t *testing.T) {
	fresh := guardedCluster{newMixedCluster(t, 1, 2, 3)}
	fresh.startAll()
	want := effective(fresh.image)
	if want[setting.DeletedTopicRetention] != "86400000" || want["min.insync.replicas"] != "2" {
		t.Fatalf("a new cluster has %v", want)
	}
	for level := message.Level(1); level <= message.FloorLevel; level++ {
		c := storedAt(t, level)
		c.startAll()
		for name, value := range effective(c.image) {
			if value != want[name] {
				t.Errorf("from level %d, %s is %s instead of %s", level, name, value, want[name])
			}
		}
		if c.image.Feature(message.ReplicatedFeature) != 0 {
			t.Errorf("from level %d, %s stays", level, message.ReplicatedFeature)
		}
	}
}

func TestTheMigrationWaitsForNoNode(t *testing.T) {
	for level := message.Level(1); level < message.FloorLevel; level++ {
		c := storedAt(t, level)
		c.ask(&RaiseLevel{})
		c.wantLevel(message.FloorLevel)
		if !c.image.ReplicatesByDefault() || c.image.Feature(message.ShareVersionFeature) != 1 {
			t.Errorf("from level %d the features are %v", level, c.image.Features())
		}
		c.want(c.startOld(3, level), "too old")
	}
}

func TestTheFirstLeaderGivesThePreviousReleaseTheSafeDefaults(t *testing.T) {
	for founded := range int16(message.ReplicatedFeatureLevel) {
		c := storedAt(t, message.FloorLevel)
		mark := &message.FeatureRecord{Name: message.ReplicatedFeature, Level: founded, Gone: founded == 0}
		c.mixedCluster.apply(mark)
		if c.image.ReplicatesByDefault() != (founded > 0) {
			t.Errorf("with defaults %d, a follower of this release disagrees with the other nodes", founded)
		}
		c.ask(&RaiseLevel{})
		c.wantLevel(message.FloorLevel)
		if got := c.image.Feature(message.ReplicatedFeature); got != message.ReplicatedFeatureLevel {
			t.Errorf("the defaults are %d after %d", got, founded)
		}
		settled := c.image
		if c.ask(&RaiseLevel{}); c.image != settled {
			t.Error("the defaults are recorded twice")
		}
	}
}

func TestAFeatureThatWasSwitchedOffStaysOff(t *testing.T) {
	c := storedAt(t, groupProtocolsLevel)
	c.mixedCluster.apply(&message.FeatureRecord{Name: message.ShareVersionFeature, Gone: true})
	c.startAll()
	if c.image.Feature(message.ShareVersionFeature) != 0 {
		t.Error("share groups are enabled again")
	}
}

func TestQueuesKeepTheRulesOfEdition04AsSettings(t *testing.T) {
	const author = setting.AuthorPrefix + setting.Edition
	implied, stored := storedAt(t, setting.Edition04Level), storedAt(t, message.FloorLevel)
	implied.storeGroup("q", setting.DelayMax, "9000")
	stored.storeGroup("q", setting.DelayMax, "9000", setting.Edition, "0.4", author, "[]")
	stored.storeGroup("newer", setting.Edition, "0.5")
	for _, c := range []guardedCluster{implied, stored} {
		before := c.image.Share("q", setting.Layers{})
		c.startAll()
		want := protocol.QueueRules04()
		want[setting.DelayMax], want[setting.DeadLetterTopic] = "9000", "dlq.q"
		got := maps.Clone(c.image.StoredGroupConfig("q"))
		maps.DeleteFunc(got, func(name, _ string) bool { return setting.IsAuthor(name) })
		after := c.image.Share("q", setting.Layers{})
		if !maps.Equal(got, want) || after != before || after.RemovalLetters {
			t.Errorf("the queue has %v: %+v, and had %+v", got, after, before)
		}
		c.alter("group/q set:errors.deadletterqueue.topic.name=dlq.r replace", "")
		if rules := c.image.Share("q", setting.Layers{}).Index; rules.Formats != "basic" {
			t.Errorf("a request that replaces all settings leaves %+v", rules)
		}
	}
	if own := stored.image.StoredGroupConfig("newer"); len(own) != 1 {
		t.Errorf("a queue of the newer edition has %v", own)
	}
}

func TestTheAuthorOfAnEditionAnswersForItsSettings(t *testing.T) {
	c := storedAt(t, message.FloorLevel)
	c.storeGroup("q", setting.Edition, "0.4", setting.AuthorPrefix+setting.Edition, "anna")
	c.startAll()
	if own := c.image.StoredGroupConfig("q"); own[setting.AuthorPrefix+protocol.QueueDelayTooLong] != "anna" {
		t.Errorf("the queue has %v", own)
	}
}

func TestAnEditionIsRefusedAndItsRulesCanBeRemoved(t *testing.T) {
	c := storedAt(t, message.FloorLevel)
	c.storeGroup("q", setting.Edition, "0.4")
	c.alter("group/q set:share.edition=0.5", "share.header.formats=basic")
	c.alter("group/q delete:share.edition", "no longer exists")
	c.alter("group/q delete:share.header.formats", "")
	if rules := c.image.Share("q", setting.Layers{}).Index; rules.Formats != "printed" || !rules.ShortensDelays {
		t.Errorf("the queue has %+v", rules)
	}
}
