package salvage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// refuseState keeps old records from replacing Troupe's own state. A topic that has never had a
// record has none to lose, and may be rebuilt from segments.
func (w *Writer) refuseState(ctx context.Context) error {
	a, topic := kadm.NewClient(w.client), w.target.Topic
	state, remedy := protocol.StateOf(topic), "Clients continue from the present state"
	switch {
	case topic == message.SchemasTopic:
		remedy = "Their IDs may be taken: add the missing schemas with 'troupe schema register'"
	case state != "":
	case isWorkersTopic(ctx, a, topic):
		state = "the state of connectors"
		remedy = "Repeat any lost changes with 'troupe connect'"
	case w.isApplicationsTopic(ctx, topic):
		state = "the state of a stream application"
		remedy = "Salvage the application's input topics instead"
	default:
		return nil
	}
	ends, err := a.ListEndOffsets(ctx, topic)
	isEmpty := errors.Join(err, ends.Error()) == nil && len(ends) > 0
	ends.Each(func(end kadm.ListedOffset) { isEmpty = isEmpty && end.Offset == 0 })
	if isEmpty {
		return nil
	}
	return fmt.Errorf("%s holds %s, and old records would corrupt it. %s. To read the records, write them to "+
		"another topic", topic, state, remedy)
}

// isWorkersTopic reports whether a topic is one of the three of a group of connector workers.
func isWorkersTopic(ctx context.Context, a *kadm.Client, topic string) bool {
	group := topic[:max(strings.LastIndex(topic, "-"), 0)]
	names := []string{group + "-configs", group + "-offsets", group + "-status"}
	if !slices.Contains(names, topic) {
		return false
	}
	all, _ := a.ListTopics(ctx) // only visible topics are recognized
	return !slices.ContainsFunc(names, func(name string) bool { return !all.Has(name) })
}

// isApplicationsTopic reports whether a topic is a manifest that the user may read, or is claimed
// by one.
func (w *Writer) isApplicationsTopic(ctx context.Context, topic string) bool {
	suffixes := []string{manifest.TopicOf(""), "-" + manifest.Changelog, "-" + manifest.Repartition}
	if !slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(topic, suffix) }) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, w.target.Patience)
	defer cancel()
	claims := func(e manifest.Entry) bool { return e.Topic == topic }
	for i, c := range topic {
		if c != '-' {
			continue
		}
		m, err := w.dial.Read(ctx, topic[:i])
		if err == nil && (topic == manifest.TopicOf(m.App) || slices.ContainsFunc(m.Claims(), claims)) {
			return true
		}
	}
	return false
}
