// Package provenance asks the cluster whose records a topic holds: those of other topics, or the
// state of Connect's workers. It needs no running worker or application, and keeps nothing between
// requests.
//
// Origins come from the setting origin.topics, a stream's configuration and an application's
// committed offsets. If a lookup fails for any reason but a missing ACL, or one request needs more
// than 1,000, all of the person's masking rules apply. They also apply to the dead letters that
// Troupe has written for a topic that is now deleted, unless a rule names that topic: it may have
// been a copy. With a person's own token, a missing ACL counts as a failure too: else fewer rights
// would show more.
//
// Connect's topics are the three compacted topics of a group (GROUP-configs, GROUP-offsets and
// GROUP-status), and topics of any name with records in the formats of Java's or Troupe's workers.
// The values of such records are masked, and only administrators can change a compacted topic that
// begins with them.
package provenance

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/client/origin"
	"github.com/troupe-broker/troupe/internal/client/topicuse"
)

const (
	lookupTimeout = 3 * time.Second
	// lookupsMax bounds the requests that the records of one page or export can cause.
	lookupsMax = 1000
)

// Finder answers for one request, in one goroutine.
type Finder struct {
	ctx     context.Context
	user    *web.User
	topics  map[string]description
	inputs  map[string][]string
	lookups int
	// err is that of the first lookup that has failed. No further one is tried.
	err error
}

// description has no settings for a topic that is missing or that the user may not describe.
type description struct {
	settings map[string]string
	isDenied bool
}

// New returns a finder. The context ends its requests.
func New(ctx context.Context, user *web.User) *Finder {
	return &Finder{ctx: ctx, user: user, topics: map[string]description{}, inputs: map[string][]string{}}
}

func (f *Finder) lookUp(request func(context.Context, *kadm.Client) error) {
	f.lookups++
	if f.lookups > lookupsMax {
		f.err = errors.New("the records name too many topics")
	}
	if f.err == nil {
		ctx, cancel := context.WithTimeout(f.ctx, lookupTimeout)
		defer cancel()
		f.err = request(ctx, kadm.NewClient(f.user.Kafka))
	}
}

func (f *Finder) describe(topic string) description {
	d, isKnown := f.topics[topic]
	if isKnown {
		return d
	}
	f.lookUp(func(ctx context.Context, admin *kadm.Client) error {
		described, err := admin.DescribeTopicConfigs(ctx, topic)
		if err == nil && len(described) == 1 {
			err = described[0].Err
			d.settings = settingsOf(described[0])
		}
		d.isDenied = errors.Is(err, kerr.TopicAuthorizationFailed)
		f.topics[topic] = d
		if d.isDenied || errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) {
			return nil
		}
		return err
	})
	return d
}

func settingsOf(described kadm.ResourceConfig) map[string]string {
	settings := map[string]string{}
	for _, c := range described.Configs {
		settings[c.Key] = c.MaybeValue()
	}
	return settings
}

// IsMissing reports whether a topic does not exist.
func (f *Finder) IsMissing(topic string) bool {
	d := f.describe(topic)
	return len(d.settings) == 0 && !d.isDenied
}

// InputsOf returns the topics in which a group has committed offsets.
func (f *Finder) InputsOf(group string) []string {
	if _, isKnown := f.inputs[group]; !isKnown {
		f.lookUp(func(ctx context.Context, admin *kadm.Client) error {
			offsets, err := admin.FetchOffsets(ctx, group)
			f.inputs[group] = offsets.Partitions().Topics()
			if errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.GroupIDNotFound) {
				return nil
			}
			return err
		})
	}
	return f.inputs[group]
}

// WithOrigins returns topics together with all that they copy, directly or not. isComplete is false
// if there may be further ones.
func (f *Finder) WithOrigins(topics ...string) (all []string, isComplete bool) {
	isComplete = true
	for open := slices.Clone(topics); len(open) > 0 && f.err == nil; open = open[1:] {
		if topic := open[0]; !slices.Contains(all, topic) {
			all = append(all, topic)
			inputs, areKnown := f.applicationInputs(topic)
			isComplete = isComplete && areKnown && !(f.user.HasOwnToken && f.describe(topic).isDenied)
			open = slices.Concat(open, inputs, origin.InSettings(f.describe(topic).settings),
				topicuse.OriginsInName(topic))
		}
	}
	return all, isComplete && f.err == nil
}

// applicationInputs returns the inputs of the stream application that owns a changelog or a
// repartition topic. The topic's name begins with that of the application's group.
func (f *Finder) applicationInputs(topic string) (inputs []string, areKnown bool) {
	if !strings.HasSuffix(topic, "-"+manifest.Changelog) && !strings.HasSuffix(topic, "-"+manifest.Repartition) {
		return nil, true
	}
	for i, letter := range topic[:strings.LastIndex(topic, "-")] {
		if letter != '-' || i == 0 {
			continue
		}
		found := f.InputsOf(topic[:i])
		if len(found) == 0 && len(f.describe(manifest.TopicOf(topic[:i])).settings) > 0 {
			return nil, false // the application's offsets have expired
		}
		inputs = append(inputs, found...)
	}
	return inputs, len(inputs) > 0 || !f.user.HasOwnToken // the application's group may be hidden
}
