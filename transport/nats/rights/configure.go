package rights

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// plan is the part of a stream's configuration that takes messages or moves them.
type plan struct {
	Subjects  []string
	Mirror    *origin
	Sources   []*origin
	Transform *mapping `json:"subject_transform"`
	Republish *mapping
}

// storedPlan is a plan as the setting nats.stream and a request to restore have it.
type storedPlan struct{ Config plan }

type origin struct {
	Name       string
	Transforms []*mapping `json:"subject_transforms"`
}

type mapping struct{ Src, Dest string }

// source returns the subjects that a mapping applies to.
func (m *mapping) source() string { return cmp.Or(m.Src, ">") }

// filter returns the subjects that a mapping produces. Without a destination, messages keep theirs.
func (m *mapping) filter() string {
	if m.Dest == "" {
		return m.source()
	}
	return config.Destinations(m.Dest)
}

// origins returns the streams that are copied.
func (p *plan) origins() []*origin {
	return slices.DeleteFunc(append([]*origin{p.Mirror}, p.Sources...), func(o *origin) bool { return o == nil })
}

// transformed returns filters for the subjects that the stream gives to messages.
func (p *plan) transformed() (filters []string) {
	all := []*mapping{p.Transform}
	for _, o := range p.origins() {
		all = append(all, o.Transforms...)
	}
	for _, m := range all {
		if m != nil && m.Dest != "" {
			filters = append(filters, m.filter())
		}
	}
	return filters
}

// DecideSettings decides on the values of nats.subjects and nats.stream that an administrator gives
// a topic over Kafka's protocol, as on the same configuration from a NATS client. advice is empty
// if the client's own rights explain a refusal.
func DecideSettings(p *access.Policy, img *image.Image, who access.Client,
	topic, subjects, definition string) (a access.Action, d access.Decision, advice string) {
	var stored storedPlan
	_ = json.Unmarshal([]byte(definition), &stored) // a topic may have none
	stored.Config.Subjects = setting.Subjects(subjects)
	v := newClient(NewRules(p, false).For(img), who).define(topic, img.Topic(topic) != nil, &stored.Config)
	return v.Action, v.Decision, v.advice
}

// configure decides on a request to create or restore a stream, or to change one that exists.
func (c *client) configure(name string, exists bool, body []byte) verdict {
	var request struct {
		plan
		storedPlan
	}
	_ = json.Unmarshal(body, &request)
	topic, _ := config.TopicOf(name)
	if len(request.Subjects)+len(request.origins()) == 0 {
		request.Subjects = []string{name}
	}
	return firstRefusal(c.define(topic, exists, &request.plan), c.define(topic, exists, &request.Config))
}

// define decides on the plan of an administrator's stream. Only a client that may read a stream has
// its messages copied, and only one that may write to a stream has messages led into it. Everything
// else needs no further right, but must not be denied.
func (c *client) define(topic string, exists bool, p *plan) verdict {
	if c.super {
		return c.takeRepublished(topic, p)
	}
	v := onlyDenial(c.topic(kmsg.ACLOperationCreate, topic))
	if exists { // other limits remove messages, and other subjects hide which ones the stream has
		v = firstRefusal(onlyDenial(c.topic(kmsg.ACLOperationAlter, topic)), onlyDenial(c.topic(kmsg.ACLOperationAlterConfigs, topic)),
			onlyDenial(c.topic(remove, topic)), c.avoids(remove, c.denialsIn(remove, topic), ">"), c.avoids(read, c.denialsIn(read, topic), ">"))
	}
	if exists && c.rules.addsOrigin(topic, p) {
		v = firstRefusal(v, c.topic(write, topic))
	}
	for _, filter := range p.Subjects {
		v = firstRefusal(v, c.capture(filter))
		if name, _ := namedTopic(filter); name != topic && !c.rules.storesAll(filter) {
			v = firstRefusal(v, c.avoidsDeniedTopics(read, filter))
		}
	}
	for _, o := range p.origins() {
		v = firstRefusal(v, c.messages(read, o.Name), onlyDenial(c.topic(write, topic)))
	}
	for _, filter := range p.transformed() {
		v = firstRefusal(v, c.avoids(write, c.rules.denials, filter))
	}
	if p.Republish != nil {
		v = firstRefusal(v, c.messages(read, topic), c.republish(p.Republish.filter()))
	}
	if !v.Allowed {
		return v
	}
	return c.takeRepublished(topic, p)
}

// addsOrigin reports whether a plan has a topic copy a further stream.
func (r *Rules) addsOrigin(topic string, p *plan) bool {
	now := cmp.Or(r.stream(topic), &stream{holder: &config.Holder{}})
	return slices.ContainsFunc(p.origins(), func(o *origin) bool {
		from, _ := config.TopicOf(o.Name)
		return !slices.Contains(now.holder.Origins, from)
	})
}

// onlyDenial allows what is refused only for the lack of a rule.
func onlyDenial(v verdict) verdict {
	if v.Reason == access.ByACL {
		return v
	}
	return allowed
}

func firstRefusal(all ...verdict) verdict {
	for _, v := range all {
		if !v.Allowed {
			return v
		}
	}
	return allowed
}
