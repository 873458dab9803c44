package runner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// claims compares the topology with the application's manifest, and brings that up to date.
type claims struct {
	*Runner
	manifest *manifest.Manifest
	// topics has the internal topics of the plan and of the manifest. Those of the plan were described
	// before the manifest was read, so it has the claim for each that a copy has created.
	topics map[string]link.Topic
	// orphans are the existing topics that the plan does not use.
	orphans []manifest.Entry
}

func (r *Runner) manifests() manifest.Client { return r.client.NewKafka }

// readManifest fails if the application must not run.
func (r *Runner) readManifest(ctx context.Context) (*manifest.Manifest, error) {
	app := r.plan.App
	m, err := r.manifests().Read(ctx, app)
	if errors.Is(err, manifest.ErrForeign) {
		return nil, fatal(fmt.Errorf("%s is to list the internal topics, but %w: give the application another name", manifest.TopicOf(app), err))
	}
	if err != nil {
		return nil, fault.Explain(manifest.TopicOf(app), err)
	}
	if _, begun := m.Find(manifest.Reset, ""); begun {
		return nil, fatal(fmt.Errorf("a reset of %s has begun and is not finished: run 'troupe streams reset %s' again", app, app))
	}
	return m, nil
}

// claimTopics lets the application use and create the plan's internal topics. It returns an error
// for a change that would orphan state.
func (r *Runner) claimTopics(ctx context.Context, described map[string]link.Topic) (*claims, error) {
	for _, name := range []string{r.config.DeadLetters, r.config.LateRecords} {
		if r.plan.IsInternal(name) {
			return nil, fatal(fmt.Errorf("%s is an internal topic of the application: choose another one for failed or late records", name))
		}
	}
	if name := manifest.TopicOf(r.plan.App); described[name].Partitions == 0 {
		settings := internalSettings("compact")
		// A task without offsets reads all positions that are not compacted.
		settings["segment.bytes"] = "4194304"
		if err := r.create(ctx, []kmsg.CreateTopicsRequestTopic{r.newTopic(name, positionsPartition+1, settings)}); err != nil {
			return nil, err
		}
		return nil, errCreated
	}
	m, err := r.readManifest(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkSettings(ctx, manifest.Entry{Topic: manifest.TopicOf(r.plan.App)}); err != nil {
		return nil, err
	}
	if name := manifest.TopicOf(r.plan.App); described[name].Partitions <= positionsPartition {
		return nil, fatal(fmt.Errorf("the internal topic %s needs 2 partitions: run "+
			"'troupe topic alter %[1]s --partitions 2', on Troupe with '-c partitions.fixed=false'", name))
	}
	var others []string
	for _, e := range m.Claims() {
		if !r.plan.IsInternal(e.Topic) {
			others = append(others, e.Topic)
		}
	}
	c := &claims{Runner: r, manifest: m}
	c.topics, err = r.describe(ctx, others)
	if err != nil {
		return nil, err
	}
	for _, e := range r.plan.Claims() {
		c.topics[e.Topic] = described[e.Topic]
	}
	c.orphans, err = r.plan.Orphans(m, c.exists)
	if err != nil {
		return nil, fatal(err)
	}
	if err := c.checkState(ctx); err != nil {
		return nil, err
	}
	if err := c.checkMisplaced(ctx); err != nil {
		return nil, err
	}
	if err := c.awaitRetired(ctx); err != nil {
		return nil, err
	}
	return c, c.claim(ctx)
}

func (c *claims) exists(topic string) bool { return c.topics[topic].Partitions > 0 }

// claim lists the plan's topics in the manifest. Each of two applications that do so at once reads
// the other's manifest after writing its own, so that no topic is used by both.
func (c *claims) claim(ctx context.Context) error {
	var fresh, unproven, changed []manifest.Entry
	for _, e := range c.plan.Claims() {
		was, listed := c.manifest.Find(e.Type, e.Name)
		if c.exists(e.Topic) {
			e.TopicID = manifest.ID(c.topics[e.Topic].ID)
		}
		if e.Type == manifest.Changelog {
			e.Step, e.Keys, e.Path = c.plan.Origin(e.Name)
		}
		if !listed {
			fresh = append(fresh, e)
		}
		if e.TopicID == "" || e.TopicID != was.TopicID {
			unproven = append(unproven, e)
		}
		e.Unused = was.Unused && c.exists(e.Topic)
		if e != was {
			changed = append(changed, e)
		}
	}
	if err := c.checkRivals(ctx, unproven); err != nil {
		return err
	}
	if err := c.checkAdopted(ctx, fresh); err != nil {
		return err
	}
	if err := c.checkDeleted(ctx, unproven); err != nil {
		return err
	}
	if err := c.writeManifest(ctx, changed); err != nil {
		return err
	}
	return c.checkRivals(ctx, fresh)
}

// checkDeleted returns an error if the topic of a repartition is not the one in the manifest.
// Nothing shows whether it had unprocessed records. The topic is not created again, so that it can
// be undeleted.
func (c *claims) checkDeleted(ctx context.Context, entries []manifest.Entry) error {
	for _, e := range entries {
		was, _ := c.manifest.Find(e.Type, e.Name)
		wasInUse := e.Type == manifest.Repartition && was.TopicID != "" && !was.Unused
		if !wasInUse || slices.Contains(c.plan.StartEmpty, e.Name) {
			continue
		}
		now, err := c.client.Describe(ctx, e.Topic) // another copy may just have created it
		if err != nil {
			return fault.Explain(e.Topic, err)
		}
		if was.Covers(now.ID) {
			continue
		}
		if now.Partitions == 0 {
			if err := c.confirmMissing(ctx, e.Topic); err != nil {
				return err
			}
		}
		return fatal(fmt.Errorf("the repartition topic %s was deleted, and results would lack the records that were waiting in it: "+
			"undelete it, or run 'troupe streams reset %s' to compute all again. If its lag was 0, call Topology.StartEmpty(%q)",
			e.Topic, c.plan.App, e.Name))
	}
	return nil
}

// confirmMissing returns an error unless the controller lacks a topic too. A broker's metadata can
// be behind.
func (r *Runner) confirmMissing(ctx context.Context, topic string) error {
	created, err := kadm.NewClient(r.client.Kafka()).ValidateCreateTopics(ctx, -1, -1, nil, topic)
	switch refusal := created[topic].Err; {
	case errors.Is(refusal, kerr.TopicAlreadyExists):
		return errCreated
	case kerr.IsRetriable(refusal):
		return refusal
	}
	return err
}

func (r *Runner) writeManifest(ctx context.Context, entries []manifest.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	return fault.ExplainWrite(manifest.TopicOf(r.plan.App), r.manifests().Write(ctx, r.plan.App, entries...))
}

// checkRivals returns an error if another application has one of the topics, and withdraws the
// claim for it.
func (c *claims) checkRivals(ctx context.Context, entries []manifest.Entry) error {
	rivals, err := c.manifests().Rivals(ctx, c.plan.App, entries)
	for _, theirs := range rivals {
		if c.exists(theirs.Topic) && !theirs.Covers(c.topics[theirs.Topic].ID) || !c.exists(theirs.Topic) && theirs.Unused {
			continue
		}
		own := entries[slices.IndexFunc(entries, func(e manifest.Entry) bool { return e.Topic == theirs.Topic })]
		own.Withdrawn = true
		if err := c.writeManifest(ctx, []manifest.Entry{own}); err != nil {
			return err
		}
		return fatal(fmt.Errorf("the topic %s belongs to the application %s: give %s, or this application, another name", own.Topic, theirs.App,
			own.Name))
	}
	return err
}

// checkAdopted returns an error unless the topics of new claims are missing, empty, or named by
// the application's committed offsets. An operator may create them, or delete the manifest.
func (c *claims) checkAdopted(ctx context.Context, fresh []manifest.Entry) error {
	for _, e := range fresh {
		if !c.exists(e.Topic) {
			continue
		}
		ends, err := c.endsOf(ctx, e.Topic)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(slices.Collect(maps.Values(ends)), func(end kadm.ListedOffset) bool { return end.Offset > 0 }) {
			continue
		}
		committed, err := c.committedOffsets(ctx)
		if err != nil {
			return err
		}
		if !mentions(committed, c.topics[e.Topic]) {
			return fatal(fmt.Errorf("the topic %s has records that this application has not written: give %s, or the application, another "+
				"name, or delete the topic if nothing needs it", e.Topic, e.Name))
		}
	}
	return nil
}

func (r *Runner) committedOffsets(ctx context.Context) (kadm.OffsetResponses, error) {
	committed, err := kadm.NewClient(r.client.Kafka()).FetchOffsets(kadm.RequireStable(ctx), r.plan.App)
	offsets.RefreshCoordinator(ctx, r.client.Kafka(), r.plan.App, err)
	if err == nil {
		err = committed.Error()
	}
	return committed, fault.Explain("group "+r.plan.App, err)
}

// mentions reports whether a task has committed offsets of a topic, or a bookmark with its end.
func mentions(committed kadm.OffsetResponses, topic link.Topic) (found bool) {
	committed.Each(func(o kadm.OffsetResponse) {
		var mark bookmark
		mark.add(o.Metadata)
		end, _ := mark.end(topic)
		found = found || end >= 0 || o.Topic == topic.Name && strings.HasPrefix(o.Metadata, bookmarkPrefix)
	})
	return found
}

// finish is called when all topics exist. It completes the manifest and the layout.
func (c *claims) finish(ctx context.Context, l *layout) error {
	for _, e := range c.orphans {
		if e.Type == manifest.Repartition {
			l.unread = append(l.unread, e.Topic)
		}
	}
	if err := c.checkSettings(ctx, c.plan.Claims()...); err != nil {
		return err
	}
	return c.recordVersion(ctx)
}

// recordVersion notes in the manifest that the plan runs, and which topics it leaves unused.
func (c *claims) recordVersion(ctx context.Context) error {
	var changed []manifest.Entry
	for _, e := range c.manifest.Claims() {
		used := c.plan.IsInternal(e.Topic)
		switch {
		case !used && !c.exists(e.Topic):
			e.Withdrawn = true
		case e.Unused != used:
			continue
		case !used && !slices.Contains(c.plan.Retired, e.Name):
			c.warn("an earlier version of the topology starts, and leaves a topic of a later one unused", "topic", e.Topic)
		case used && e.Type == manifest.Changelog:
			c.warn("a store is used again, and lacks the records that were processed without it", "store", e.Name)
		}
		if used {
			e.TopicID = manifest.ID(c.topics[e.Topic].ID)
		}
		e.Unused = !used
		changed = append(changed, e)
	}
	if _, known := c.manifest.Find(manifest.Version, c.plan.Version()); !known {
		changed = append(changed, manifest.Entry{Type: manifest.Version, Name: c.plan.Version()})
	}
	flows := manifest.FlowsEntry(c.plan.App, c.plan.Flows())
	if was, _ := c.manifest.Find(manifest.Flows, ""); was != flows {
		changed = append(changed, flows)
	}
	return c.writeManifest(ctx, changed)
}

// checkNoReset is for a task without committed offsets. A reset may have deleted them after the
// session began, and not the changelogs yet: the task would count its inputs twice.
func (s *session) checkNoReset(ctx context.Context) error {
	end, err := s.client.End(ctx, manifest.TopicOf(s.plan.App), 0)
	if err != nil {
		return err
	}
	var checked int64
	select {
	case checked = <-s.unmarked:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { s.unmarked <- checked }()
	if end <= checked {
		return nil
	}
	m, err := s.readManifest(ctx)
	if err == nil {
		checked = m.End
	}
	return err
}
