package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Thresholds of the findings about mirrors.
const (
	// A lag is a finding from mirrorBehind on, if it has not shrunk over mirrorTrendMin.
	mirrorBehind   = time.Minute
	mirrorTrendMin = 5 * time.Second
	// A pause is a warning from mirrorPausedLong on.
	mirrorPausedLong = time.Hour
)

// gatherMirrors asks only a cluster that can have mirrors. The level is unknown to a user who may
// not describe the cluster. It does not wait for a request that outlasts its context.
func (c *Client) gatherMirrors(ctx context.Context, cluster *Cluster) ([]protocol.MirrorStatus, error) {
	if cluster.Level == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var all []protocol.MirrorStatus
	done := make(chan error, 1)
	go func() {
		var err error
		all, err = panics.Get(func() ([]protocol.MirrorStatus, error) { return mirrors.NewClient(c.kafka).LastStatus(ctx, "") })
		done <- err
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case err := <-done:
		if errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, mirrors.ErrUnsupported) {
			return nil, nil
		}
		return all, err
	}
}

// mirrorFacts is all that the checks of a mirror read.
type mirrorFacts struct {
	protocol.MirrorStatus
	flags []string
}

func (f *clusterFacts) checkMirrors() (findings []Finding) {
	for _, status := range f.mirrors {
		m := mirrorFacts{status, f.flags}
		findings = slices.Concat(findings, m.checkLateRecords(), m.checkStopped(), m.checkFlow(), m.checkGaps(),
			m.checkRevocations(), m.checkEnded())
	}
	return findings
}

// finding returns a warning, whose remedy introduces a subcommand of troupe mirror.
func (m mirrorFacts) finding(kind FindingKind, predicate, remedy, command string) Finding {
	return Finding{Kind: kind, Severity: SeverityWarning, Summary: "Mirror " + nameText(m.Name) + " " + predicate + ".", Mirrors: []string{m.Name},
		Remedy: remedy, Commands: []string{text.Command{Name: "troupe mirror " + command, Args: []string{m.Name}}.With(m.flags...).String()}}
}

// withTopics adds a line for each topic for which describe has a text. It returns no finding if
// there is none.
func (m mirrorFacts) withTopics(f Finding, describe func(protocol.MirrorTopicStatus) string) []Finding {
	var lines []string
	for _, t := range m.Topics {
		if line := describe(t); line != "" {
			lines = append(lines, t.Name+": "+strings.TrimSuffix(line, ".")+".")
			f.Topics = append(f.Topics, t.Name)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	f.Evidence = append(f.Evidence, firstLines(lines)...)
	return []Finding{f}
}

func (m mirrorFacts) checkLateRecords() []Finding {
	f := m.finding(FindingMirrorLateRecords, "has promoted topics that are still written at the source, and this cluster lacks those records",
		"Move those producers to this cluster, and write their records here again. To see whether more arrive:", "status")
	return m.withTopics(f, func(t protocol.MirrorTopicStatus) string {
		return textIf(t.LateRecords > 0, "%s since the promotion", text.Plural(t.LateRecords, "record"))
	})
}

func (m mirrorFacts) checkStopped() []Finding {
	f := m.finding(FindingMirrorStopped, "does not copy "+text.Plural(m.Count(protocol.MirrorStopped), "topic"),
		"Apply the fix given for each topic. To list them all:", "status")
	return m.withTopics(f, func(t protocol.MirrorTopicStatus) string {
		return textIf(t.State == protocol.MirrorStopped, "%s", t.Problem)
	})
}

// checkGaps leaves out stopped topics and the mirror's problems, which have findings of their own.
func (m mirrorFacts) checkGaps() []Finding {
	f := m.finding(FindingMirrorNotReady, "lacks something that clients need after a failover",
		"Apply the fix given for each. To list them all:", "status")
	stopped := map[string]bool{}
	for _, t := range m.Topics {
		stopped[t.Name] = t.State == protocol.MirrorStopped
	}
	var lines []string
	for _, g := range protocol.KnownGaps(m.Gaps) {
		switch {
		case g.Kind == protocol.GapMirror && len(m.Problems) > 0, g.Kind == protocol.GapTopic && stopped[g.Name]:
			continue
		case g.Kind == protocol.GapTopic && !slices.Contains(f.Topics, g.Name):
			f.Topics = append(f.Topics, g.Name)
		case g.Kind == protocol.GapGroup && !slices.Contains(f.Groups, g.Name):
			f.Groups = append(f.Groups, g.Name)
		}
		lines = append(lines, g.Problem)
	}
	if len(lines) == 0 {
		return nil
	}
	f.Evidence = firstLines(lines)
	return []Finding{f}
}

// checkFlow returns the one cause for which a mirror that has not ended falls behind.
func (m mirrorFacts) checkFlow() []Finding {
	lag := fmt.Sprintf("Its copies are %s behind. The last known lag is %s.", spanText(m.Behind()), text.Plural(m.LagRecords, "record"))
	switch {
	case m.HasEnded():
		return nil
	case m.State == protocol.MirrorPaused:
		f := m.finding(FindingMirrorPaused, "is paused", "Resume it before the source deletes records that have not been copied yet:", "resume")
		f.Evidence = []string{lag}
		if m.Behind() < mirrorPausedLong {
			f.Severity = SeverityNotice
		}
		return []Finding{f}
	case m.SourceError != "":
		f := m.finding(FindingMirrorSourceDown, "cannot reach its source", "Mirroring resumes when the source is reachable. "+
			"'troupe mirror update' changes the address and the credentials. "+
			"If the source is lost, this shows what a failover would lose:", "failover --dry-run")
		f.Evidence = []string{fmt.Sprintf("%s: %s.", m.Source, strings.TrimSuffix(m.SourceError, ".")), lag}
		return []Finding{f}
	}
	if behind := m.checkBehind(); behind != nil || len(m.Problems) == 0 {
		return behind
	}
	f := m.finding(FindingMirrorIncomplete, "does not copy everything",
		"Fix the cause, such as a missing ACL at the source. The mirror keeps trying:", "status")
	f.Evidence = m.problemLines()
	return []Finding{f}
}

func (m mirrorFacts) problemLines() (lines []string) {
	for _, problem := range m.Problems {
		lines = append(lines, "It reports that "+strings.TrimSuffix(problem, ".")+".")
	}
	return firstLines(lines)
}

// checkBehind leaves out stopped topics, which have a finding of their own.
func (m mirrorFacts) checkBehind() []Finding {
	if m.SecondsLeft >= 0 || m.MeasuredSeconds < mirrorTrendMin.Seconds() {
		return nil
	}
	f := m.finding(FindingMirrorBehind, "is behind, and its lag does not shrink",
		"Check the network to the source, and the source's quota for the mirror's user. To see the lag per topic:", "status")
	rate := "It copies " + text.Bytes(m.BytesPerSecond) + "/s"
	if m.BytesPerSecondMax > 0 {
		rate += " of at most " + text.Bytes(m.BytesPerSecondMax) + "/s"
	}
	if m.BytesPerSecondMax > 0 && m.BytesPerSecond >= m.BytesPerSecondMax/4*3 {
		f.Remedy = "Raise its rate limit, or remove it:"
		f.Commands = []string{text.Command{Name: "troupe mirror update", Args: []string{m.Name}, Flags: []string{"--rate", "0"}}.With(m.flags...).String()}
	}
	f.Evidence = append([]string{rate + "."}, m.problemLines()...)
	return m.withTopics(f, func(t protocol.MirrorTopicStatus) string {
		return textIf(t.State == protocol.MirrorCopying && t.Behind() >= mirrorBehind, "%s and %s behind%s",
			text.Plural(t.LagRecords, "record"), spanText(t.Behind()), textIf(t.Problem != "", "; %s", t.Problem))
	})
}

// checkEnded waits while the mirror still finishes a failover, copies the offsets of a group, or
// reports late records.
func (m mirrorFacts) checkEnded() []Finding {
	followsGroups := m.SourceError == "" && slices.ContainsFunc(m.Groups, func(g protocol.MirrorGroupStatus) bool { return g.State == protocol.MirrorCopying })
	if !m.HasEnded() || m.At.IsZero() || followsGroups || m.LateRecords() > 0 || m.Count(protocol.MirrorPromoted) < len(m.Topics) {
		return nil
	}
	f := m.finding(FindingMirrorEnded, "has ended, and still stores the credentials for its source",
		"Delete it once no client uses the source. Its topics, groups and ACLs stay:", "delete")
	f.Severity = SeverityNotice
	f.Evidence = []string{fmt.Sprintf("Its state is %s, and its source was %s.", m.State, m.Source)}
	return []Finding{f}
}
