package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/provenance"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// topic is a topic with the survey that has found it.
type topic struct {
	*admin.Topic
	survey *admin.Survey
	user   *web.User
}

func loadTopic(r *web.Request, name string, o admin.SurveyOptions) (topic, error) {
	if name == "" {
		return topic{}, web.Invalid("The URL does not specify a topic.")
	}
	o.Topics = []string{name}
	s, err := r.Admin().Survey(r.Context(), o)
	if err != nil {
		return topic{}, err
	}
	t := s.Topic(name)
	if t == nil || errors.Is(t.Err, kerr.UnknownTopicOrPartition) || errors.Is(t.Err, kerr.InvalidTopicException) {
		return topic{}, web.Errorf(http.StatusNotFound, "There is no topic %s.", name)
	}
	return topic{t, s, r.User}, t.Err
}

// loadForChange loads the topic of the address, if the user may do an operation on it.
func loadForChange(r *web.Request, operation kmsg.ACLOperation, o admin.SurveyOptions) (topic, error) {
	t, err := loadTopic(r, r.Value("topic"), o)
	if err == nil && !t.Rights.Allow(operation) {
		err = fmt.Errorf("%s on the topic %s: %w", operation, t.Name, kerr.TopicAuthorizationFailed)
	}
	return t, err
}

// loadForDamage is loadForChange for a change that the cluster's own topics must be spared.
func loadForDamage(r *web.Request, operation kmsg.ACLOperation, o admin.SurveyOptions) (topic, error) {
	if err := cmp.Or(web.ProtectOwnTopic(r.Value("topic")), provenance.CheckReserved(r, r.Value("topic"))); err != nil {
		return topic{}, err
	}
	return loadForChange(r, operation, o)
}

// loadForContent is loadForDamage for a change that a copy gets only from its source.
func loadForContent(r *web.Request, operation kmsg.ACLOperation, o admin.SurveyOptions) (topic, error) {
	t, err := loadForDamage(r, operation, o)
	if err == nil && t.Mirror != "" {
		err = web.Errorf(http.StatusConflict, "%s is a read-only copy of the mirror %s. Change it at the source, or promote it first.", t.Name, t.Mirror)
	}
	return t, err
}

// onSameTopic returns a change that is refused if the topic has been deleted and created again. The
// change keeps no survey while it waits.
func (t topic) onSameTopic(do func(*web.Request, topic) (web.Done, error)) func(*web.Request) (web.Done, error) {
	name, id := t.Name, t.ID
	return func(r *web.Request) (web.Done, error) {
		now, err := loadTopic(r, name, admin.SurveyOptions{})
		if err != nil {
			return web.Done{}, err
		}
		if now.ID != id {
			return web.Done{}, web.Errorf(http.StatusConflict, "%s was deleted and created again since the preview. Nothing was changed.", name)
		}
		return do(r, now)
	}
}

// awaitNodes waits a moment until all nodes know of a change, so that the next page shows it.
func awaitNodes(r *web.Request, s *admin.Survey, knows func(context.Context, kmsg.Requestor) bool) {
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
	defer cancel()
	var all panics.Group
	for _, node := range s.Nodes {
		all.Go(func() {
			for !knows(ctx, s.Node(node)) && ctx.Err() == nil {
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	all.Wait()
}

// awaitPartitions is awaitNodes for a topic's number of partitions, which is 0 if it is deleted.
func awaitPartitions(r *web.Request, s *admin.Survey, name string, count int) {
	awaitNodes(r, s, func(ctx context.Context, node kmsg.Requestor) bool {
		m, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}).RequestWith(ctx, node)
		return err != nil || len(m.Topics) != 1 || len(m.Topics[0].Partitions) == count
	})
}

// page returns a tab of the topic.
func (t topic) page() *web.Page {
	page := web.TopicPage(t.Name)
	page.Badges = []web.Cell{health(t.Topic)}
	if t.Internal {
		page.Badges = append(page.Badges, web.Badge("Internal", web.Neutral))
	}
	if t.Mirror != "" {
		page.Badges = append(page.Badges, web.Badge("Read-only copy", web.Info))
		page.Add(web.Notice{Tone: web.Info, Text: "Only the mirror " + t.Mirror + " writes to this topic, until it is promoted.",
			Links: []web.Link{{Text: "Show mirror", URL: web.MirrorURL(t.Mirror)}}})
	}
	page.Refresh = lag.Refresh
	page.Add(lag.Problems(t.user, t.survey)...)
	return page
}

// formPage returns the page of a form that changes the topic.
func (t topic) formPage(title, lead string, form *web.Form) *web.Page {
	parents := []web.Link{{Text: "Topics", URL: web.URL("topics")}, {Text: t.Name, URL: web.TopicURL(t.Name)}}
	return &web.Page{Title: title, Lead: lead, Parents: parents, Blocks: []web.Block{form}}
}

// button returns the button for an action on the topic, if the user may do its operation.
func (t topic) button(operation kmsg.ACLOperation, label, path string, tone web.Tone) []web.Link {
	isOwn := t.Internal || web.ProtectOwnTopic(t.Name) != nil
	if !t.Rights.Allow(operation) || isOwn && operation != kmsg.ACLOperationAlterConfigs {
		return nil
	}
	return []web.Link{{Text: label, URL: t.url(path), Tone: tone}}
}

// contentButton is button for a change of the records or partitions, which a copy gets from its
// source.
func (t topic) contentButton(operation kmsg.ACLOperation, label, path string, tone web.Tone) []web.Link {
	if t.Mirror != "" {
		return nil
	}
	return t.button(operation, label, path, tone)
}

func (t topic) url(path string, pairs ...string) string {
	return web.URL(path, append([]string{"topic", t.Name}, pairs...)...)
}

// readers returns a sentence about the groups that read the topic; empty if there are none.
func (t topic) readers() string {
	var names []string
	for _, g := range t.survey.Groups {
		names = append(names, text.Clip(g.Name, 60))
	}
	if len(names) == 0 {
		return ""
	}
	return " It is read by " + text.List(names) + "."
}

// openTransactions returns a sentence for a question that deletes records whatever their state;
// empty if no transaction is open, as far as the partitions answer.
func (t topic) openTransactions(r *web.Request) string {
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
	defer cancel()
	held, err := offsets.ListHeld(ctx, r.Kadm(), t.Name)
	if err != nil {
		return " Whether a transaction is open in it is unknown."
	}
	for _, h := range held {
		if h.Count() > 0 {
			return " A transaction is open in it. Its commit succeeds without the records that are deleted, and consumers get the rest."
		}
	}
	return ""
}

// health returns the badge for the worst state among a topic's partitions.
func health(t *admin.Topic) web.Cell {
	var offline, behind, moving, unknown int
	for i := range t.Logs {
		switch l := &t.Logs[i]; {
		case l.Leaderless():
			offline++
		case l.UnderReplicated():
			behind++
		case l.Err != nil:
			unknown++
		case l.Moving():
			moving++
		}
	}
	switch {
	case t.Err != nil:
		return web.Badge("Unavailable", web.Bad).SortedAs(-5)
	case offline > 0:
		return web.Badge(text.Count(offline)+" offline", web.Bad).SortedAs(-4)
	case behind > 0:
		return web.Badge(text.Count(behind)+" out of sync", web.Warning).SortedAs(-3)
	case unknown > 0:
		return web.Badge(text.Count(unknown)+" not answering", web.Warning).SortedAs(-2)
	case moving > 0:
		return web.Badge(text.Count(moving)+" moving", web.Info).SortedAs(-1)
	}
	return web.Badge("Healthy", web.Good)
}

// known returns the cell for a number that is -1 if it is unknown.
func known(n int64, cell func(int64) web.Cell) web.Cell {
	if n < 0 {
		return web.None()
	}
	return cell(n)
}

// total returns the cell for the sum of a number over a topic's partitions.
func total(t *admin.Topic, of func(*admin.Log) int64, cell func(int64) web.Cell) web.Cell {
	sum, counted := int64(0), 0
	for i := range t.Logs {
		if n := of(&t.Logs[i]); n >= 0 {
			sum += n
			counted++
		}
	}
	if counted == 0 {
		return web.None()
	}
	return lag.AtLeast(cell(sum), counted < len(t.Logs))
}

func records(t *admin.Topic) web.Cell { return total(t, (*admin.Log).Records, web.Count) }
func size(t *admin.Topic) web.Cell    { return total(t, sizeOf, web.Bytes) }
func sizeOf(l *admin.Log) int64       { return l.Size }

// replicas returns the number of replicas of the partition that has the fewest.
func replicas(t *admin.Topic) web.Cell {
	if len(t.Logs) == 0 {
		return web.None()
	}
	count := func(l admin.Log) int { return len(l.Replicas) - len(l.Adding) }
	return web.Count(count(slices.MinFunc(t.Logs, func(a, b admin.Log) int { return cmp.Compare(count(a), count(b)) })))
}
