package groups

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// allTopics is the choice of all topics of a group. No topic has this name.
const allTopics = "*"

func resetForm(r *web.Request) (*web.Page, error) {
	g, err := loadForChange(r, kmsg.ACLOperationRead)
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: "Reset offsets", Lead: "Choose where the group continues. The next page shows each offset first.",
		Parents: []web.Link{g.list(), {Text: g.title(), URL: web.GroupURL(g.Name)}},
		Scripts: []string{"groups-reset.js"}}
	if reason := g.stillRunning(); reason != "" && r.HTTP.Method != http.MethodPost {
		page.Add(web.Notice{Tone: web.Warning, Title: "Members would overwrite the offsets", Text: reason})
	}
	topics := web.Options(g.Topics()...)
	if len(topics) > 1 {
		topics = append(topics, web.Option{Value: allTopics, Label: "All its topics"})
	}
	topic := web.Field{Name: "topic", Label: "Topic", Kind: web.Choice, Options: topics, Short: true}
	page.Add(&web.Form{Submit: "Preview", Cancel: web.GroupURL(g.Name), Fields: []web.Field{topic,
		{Name: "partitions", Label: "Partitions", Short: true, Example: "all", Hint: "Such as 0, 3-5."},
		{Name: "to", Label: "Reset to", Kind: web.Choice,
			Options: []web.Option{{Value: "start", Label: "The oldest record"},
				{Value: "end", Label: "The end: skip all unread records"}, {Value: "time", Label: "A time"}, {Value: "offset", Label: "An offset"},
				{Value: "shift", Label: "Shift the committed offset by a number of records"}}},
		{Name: "time", Label: "Time", Short: true, Example: "2026-11-20 14:30", Hint: "Or how long ago, such as 2h or 1d."},
		{Name: "zone", Label: "Time zone", Short: true, Example: "UTC", Hint: "Such as UTC, +02:00 or Europe/Paris."},
		{Name: "offset", Label: "Offset"},
		{Name: "shift", Label: "Records", Example: "-100", Hint: "A negative number rewinds, and a positive one skips ahead."},
	}})
	return page, nil
}

// targets returns what the form asks for.
func (g group) targets(r *web.Request, to admin.Position) (targets []admin.ResetTarget, ids topicIDs, err error) {
	topics := g.Topics()
	if name := r.Value("topic"); name != "" && name != allTopics {
		topics = []string{name}
	}
	if len(topics) == 0 {
		return nil, nil, web.Invalid("%s has no offsets to reset.", g.title())
	}
	ids = topicIDs{}
	for _, name := range topics {
		t := g.survey.Topic(name)
		if t == nil {
			return nil, nil, web.Errorf(http.StatusNotFound, "There is no topic %s, or you may not see it.", name)
		}
		partitions, err := parsePartitions(r.Typed("partitions"), t)
		if err != nil {
			return nil, nil, err
		}
		ids[name] = t.ID
		targets = append(targets, admin.ResetTarget{Topic: name, Partitions: partitions, To: to})
	}
	return targets, ids, nil
}

func planReset(r *web.Request) (*web.Change, error) {
	g, err := loadForChange(r, kmsg.ACLOperationRead)
	if err != nil {
		return nil, err
	}
	if reason := g.stillRunning(); reason != "" {
		return nil, web.Errorf(http.StatusConflict, "%s", reason)
	}
	if err := deadletter.ProtectProgress(r.Context(), r.Kadm(), g.Name); err != nil {
		return nil, web.Errorf(http.StatusConflict, "The group %v. 'troupe group reset --yes' resets it anyway.", err)
	}
	to, where, err := typedPosition(r)
	if err != nil {
		return nil, err
	}
	targets, ids, err := g.targets(r, to)
	if err != nil {
		return nil, err
	}
	name, plan := g.Name, r.Admin().PlanReset
	if g.isQueue() {
		plan = r.Admin().PlanQueueReset
	}
	resets, err := plan(r.Context(), name, targets...)
	if errors.Is(err, admin.ErrNoCommittedOffset) {
		return nil, web.Invalid("%v. Leave that partition out, or choose another position.", err)
	}
	if err := cmp.Or(err, checkTypedOffset(r, resets)); err != nil {
		return nil, err
	}
	args := []string{name}
	for _, reset := range resets {
		args = append(args, fmt.Sprintf("%s/%d=%d", reset.Topic, reset.Partition, reset.To))
	}
	torn, err := skippedOpenTransactions(r, resets)
	if err != nil {
		return nil, err
	}
	lead, commands := consequences(resets)+torn, []text.Command{r.Command("group seek", args)}
	if g.isQueue() {
		lead, commands = lead+queueResetLead, queueResetCommands(r, name, resets)
	}
	return &web.Change{Question: "Reset " + g.title() + " to " + where + "?", Lead: lead,
		Preview: []web.Block{resetTable(r, resets)}, Commands: commands,
		Basis:  g.committed(),
		Button: "Reset offsets", Destroys: true, Back: web.GroupURL(name), Do: func(r *web.Request) (web.Done, error) {
			if err := ids.check(r); err != nil {
				return web.Done{}, err
			}
			if err := checkInLogs(r, slices.Collect(maps.Keys(ids)), resets); err != nil {
				return web.Done{}, err
			}
			return web.Done{Message: "The offsets are reset.", URL: web.GroupURL(name)}, g.commitResets(r, resets)
		}}, nil
}

// checkInLogs returns an error if an offset of the preview is no longer in its partition.
func checkInLogs(r *web.Request, topics []string, resets []admin.Reset) error {
	s, err := r.Admin().Survey(r.Context(), admin.SurveyOptions{Topics: topics, Offsets: true})
	if err != nil {
		return err
	}
	for _, reset := range resets {
		switch l := s.Topic(reset.Topic).Log(reset.Partition); {
		case l == nil:
			return web.Stale("The topic " + reset.Topic + " is gone.")
		case l.Err != nil:
			return fmt.Errorf("%s: %w", l.Name(), l.Err)
		case reset.To < l.Start || reset.To > l.End:
			return web.Stale(fmt.Sprintf("%s now starts at %d and ends at %d, so offset %d is out of range.", l.Name(), l.Start, l.End, reset.To))
		}
	}
	return nil
}

func (g group) commitResets(r *web.Request, resets []admin.Reset) error {
	commit := r.Admin().CommitResets
	if g.isQueue() {
		commit = r.Admin().CommitQueueResets
	}
	err := commit(r.Context(), g.Name, resets)
	if errors.Is(err, admin.ErrGroupHasMembers) {
		return web.Errorf(http.StatusConflict, "A member has joined the group since the preview. Stop it, and begin again.")
	}
	done := slices.DeleteFunc(slices.Clone(resets), func(r admin.Reset) bool { return r.Err != nil })
	return web.Partly(len(done), len(resets), "partitions are reset", err)
}

// consequences returns how many records a reset repeats and skips.
func consequences(resets []admin.Reset) string {
	var again, skipped int64
	for _, r := range resets {
		if r.Committed != nil {
			again += max(*r.Committed-r.To, 0)
		}
		skipped += r.Skipped()
	}
	lead := fmt.Sprintf("The group will read %s again, and skip %s.", text.Plural(again, "record"), text.Count(skipped))
	if again > 0 && slices.ContainsFunc(resets, func(r admin.Reset) bool { return r.Streams }) {
		lead += " It is a stream application: its stores keep their rows, so these count twice. 'troupe streams reset' empties them."
	}
	return lead
}

// skippedOpenTransactions returns a sentence about the partitions in which the group would continue
// after the beginning of an open transaction; empty if there are none.
func skippedOpenTransactions(r *web.Request, resets []admin.Reset) (string, error) {
	held := map[string]map[int32]offsets.Held{}
	var places []string
	for _, reset := range resets {
		if held[reset.Topic] == nil {
			listed, err := offsets.ListHeld(r.Context(), r.Kadm(), reset.Topic)
			if err != nil {
				return "", err
			}
			held[reset.Topic] = listed
		}
		if h := held[reset.Topic][reset.Partition]; h.Count() > 0 && reset.To > h.Stable {
			places = append(places, fmt.Sprintf("%s/%d", reset.Topic, reset.Partition))
		}
	}
	if len(places) == 0 {
		return "", nil
	}
	return " In " + text.List(places) + " it skips the beginning of an open transaction, and gets only the rest after its commit.", nil
}

func resetTable(r *web.Request, resets []admin.Reset) *web.Table {
	return web.NewTable(r, "partitions", resets, []web.Column[admin.Reset]{
		{Name: "Partition", Cell: func(r admin.Reset) web.Cell {
			return web.Name(fmt.Sprintf("%s/%d", r.Topic, r.Partition), "")
		}},
		{Name: "Now", Numeric: true, Cell: func(r admin.Reset) web.Cell { return countOrNone(r.Committed) }},
		{Name: "New offset", Numeric: true, Cell: func(r admin.Reset) web.Cell { return web.Count(r.To) }},
		{Name: "Effect", Minor: true, Cell: func(r admin.Reset) web.Cell {
			switch {
			case r.Skipped() > 0:
				return web.Badge("skips "+text.Count(r.Skipped()), web.Warning)
			case r.Committed == nil:
				return web.Muted("starts at the oldest record")
			case r.To < *r.Committed:
				return web.Badge("reads "+text.Count(*r.Committed-r.To)+" again", web.Info)
			}
			return web.Muted("none")
		}},
	}...)
}
