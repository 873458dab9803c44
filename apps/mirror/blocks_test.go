package mirror

import (
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestCopiedBlocksFollowTheSource(t *testing.T) {
	const mark = "mirror m of there"
	stored := func(name, by string) message.MetadataRecord {
		return &message.BlockRecord{Block: message.Block{Name: name, By: by}}
	}
	img, _, err := image.Empty().Apply(1, &message.ClusterRecord{ID: "here"}, stored("same", mark),
		stored("grown", mark), stored("lifted", mark), stored("own", "User:root"))
	if err != nil {
		t.Fatal(err)
	}
	c := blockCopier{img: img, mark: mark, names: rights.Renames{"User:old": "User:new"},
		superUsers: []string{"User:root"}}
	changes, err := c.plan([]protocol.Block{{Name: "same"}, {Name: "grown", Principals: []string{"User:old"}},
		{Name: "old", Reason: "left"}, {Name: "root"}, {Name: "echo", By: "mirror back of here"}})
	want := []protocol.BlockQuery{
		{Set: &protocol.Block{Name: "grown", Principals: []string{"User:new"}, Spared: c.superUsers, By: mark}},
		{Set: &protocol.Block{Name: "new", Reason: "left", Spared: c.superUsers, By: mark}}, {Lift: "lifted"}}
	if !reflect.DeepEqual(changes, want) || err == nil || !strings.Contains(err.Error(), "root is a super user") {
		t.Errorf("got %+v, %v", changes, err)
	}
}
