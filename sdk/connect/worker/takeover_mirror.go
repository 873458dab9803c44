package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// checkMirrored returns why a connector of other brokers cannot continue on the worker's. Its
// offsets fit only if each of its topics is a promoted copy with all records of the original.
func (w *Worker) checkMirrored(ctx context.Context, p *plan.Plan, java JavaConnector, offsets []connect.Offset) []string {
	all, err := mirrors.NewClient(w.env.Cluster.Kafka).Status(ctx, "")
	if err != nil {
		return []string{"the two sides use different Kafka clusters, and the worker cannot see a mirror, " +
			"for which its user needs Describe on the cluster: " + err.Error()}
	}
	if plan.IsSink(p.Connector) {
		return mirrorProblems(all, java.OtherCluster, topicsOf(offsets), sinkRemedies)
	}
	// Mirrors leave out such topics, as for Debezium's heartbeats.
	topics := slices.DeleteFunc(slices.Clone(java.Topics), func(topic string) bool { return strings.HasPrefix(topic, "__") })
	return mirrorProblems(all, java.OtherCluster, topics, sourceRemedies)
}

// checkStateMirrored does the same for a topic with a source's state, unless cluster is empty.
func (w *Worker) checkStateMirrored(ctx context.Context, cluster, topic string) error {
	if cluster == "" {
		return nil
	}
	all, err := mirrors.NewClient(w.env.Cluster.Kafka).Status(ctx, "")
	remedy := remedies{missing: sinkRemedies.missing, late: "the connector needs them"}
	if problems := mirrorProblems(all, cluster, []string{topic}, remedy); err == nil && problems != nil {
		return errors.New(problems[0])
	}
	return err
}

// remedies are for a topic that has no copy, and for one whose copy lacks records.
type remedies struct{ missing, late string }

var (
	sinkRemedies = remedies{missing: "mirror and promote it",
		late: "Java's offsets may be beyond them: create the connector without a takeover, and it continues at its mirrored group"}
	sourceRemedies = remedies{missing: "mirror and promote it, or if its records may stay behind, reset the connector's topics on the Java cluster",
		late: "Java's offsets would skip them: create the connector without a takeover to read everything again, and compare copies for lost deletes"}
)

// mirrorProblems returns why the topics of another cluster are not whole and writable here.
func mirrorProblems(all []protocol.MirrorStatus, cluster string, topics []string, remedy remedies) (problems []string) {
	all = slices.DeleteFunc(slices.Clone(all), func(m protocol.MirrorStatus) bool { return m.SourceCluster != cluster })
	if len(all) == 0 {
		return []string{"the two sides use different Kafka clusters: mirror Java's, promote the connector's topics, and keep the mirror until the takeover"}
	}
	for _, name := range topics {
		switch m, t := findCopy(all, name); {
		case t == nil:
			problems = append(problems, fmt.Sprintf("no mirror has a copy of %s that the worker may describe: %s", name, remedy.missing))
		case t.State != protocol.MirrorPromoted:
			problems = append(problems, fmt.Sprintf("%s is still a copy: stop the connector on the Java cluster, and promote the topic in the mirror %s",
				name, m.Name))
		case m.State == protocol.MirrorFailedOver || m.SourceError != "" || m.At.IsZero():
			problems = append(problems, fmt.Sprintf("the mirror %s does not reach its source, so %s may lack records: see its status", m.Name, name))
		case t.LateRecords > 0:
			problems = append(problems, fmt.Sprintf("%s lacks %s that Java's brokers got after its promotion, and %s",
				name, text.Plural(t.LateRecords, "record"), remedy.late))
		}
	}
	return problems
}

// findCopy returns a topic and its mirror, or nil.
func findCopy(all []protocol.MirrorStatus, name string) (*protocol.MirrorStatus, *protocol.MirrorTopicStatus) {
	for i := range all {
		m := &all[i]
		if at := slices.IndexFunc(m.Topics, func(t protocol.MirrorTopicStatus) bool { return t.Name == name && t.IsCopy }); at >= 0 {
			return m, &m.Topics[at]
		}
	}
	return nil, nil
}
