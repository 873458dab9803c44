package mirror

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// rehearsal runs the controller's own decisions on a private copy of the metadata. So a dry run
// makes every check of the real command, and changes nothing.
type rehearsal struct {
	*definition
	controller metadata.StateMachine
	img        *image.Image
}

// rehearse builds the copy from records, since only the owner of an image may draft from it.
func (l *link) rehearse(img *image.Image) (*rehearsal, error) {
	own, _, err := image.Empty().Apply(img.Index, img.Records()...)
	if err != nil {
		return nil, err
	}
	controller := metadata.StateMachine{Node: l.node.ID, Static: l.node.Static, Now: time.Now(),
		Random: rand.NewPCG(uint64(img.Index), 0).Uint64}
	return &rehearsal{definition: l.definition, controller: controller, img: own}, nil
}

// decide applies a request with one item. It returns why that is refused, unless the cause passes.
func (r *rehearsal) decide(request message.WireMessage) (refusal string) {
	effects, _ := r.controller.Decide(r.img, r.img.Index+1, request)
	r.img = cmp.Or(effects.Image, r.img)
	if results, _ := effects.Reply.(*message.Results); results != nil && isRefusal(results.Problems[0]) {
		p := results.Problems[0]
		return strings.TrimSuffix(cmp.Or(p.Message, problemError(p).Error()), ".")
	}
	return ""
}

func (r *rehearsal) alter(change message.MirrorTopicChange) (refusal string) {
	changes := []message.MirrorTopicChange{change}
	return r.decide(&message.AlterMirrorTopics{Mirror: r.name, MirrorID: r.id, Topics: changes})
}

// promoteStreams returns the refusals by topic. The promotion of any other topic changes no
// setting, so the controller has no reason to refuse it.
func (r *rehearsal) promoteStreams() map[string]string {
	refusals := map[string]string{}
	for _, t := range copiedStreams(r.img, r.name) {
		refusals[t.Name] = r.alter(message.MirrorTopicChange{Op: message.MirrorPromote, Name: t.Name, ID: t.ID,
			Partitions: make([]message.MirrorPosition, len(t.Partitions))})
	}
	return refusals
}

// setGroup returns a clause for each setting that is refused. Like a mirror, it tries them together
// first, since one can depend on another.
func (r *rehearsal) setGroup(group string, values map[string]string) (refusals []string) {
	values = setting.WithoutEdition(values, protocol.FloorLevel)
	set := func(names ...string) string {
		one := message.AlterResource{Resource: message.Resource{Kind: message.ResourceGroup, Name: group}}
		for _, name := range names {
			one.Ops = append(one.Ops, message.ConfigOp{Name: name, Value: new(values[name])})
		}
		return r.decide(&message.AlterConfigs{Resources: []message.AlterResource{one}})
	}
	if set(sortedKeys(values)...) == "" {
		return nil
	}
	for _, name := range sortedKeys(values) {
		if why := set(name); why != "" {
			refusals = append(refusals, "its setting "+name+" is not copied: "+why)
		}
	}
	return refusals
}
