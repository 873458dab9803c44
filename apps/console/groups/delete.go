package groups

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// withoutOffsets is what the loss of committed offsets means.
const withoutOffsets = "Consumers that rejoin start from the position given by their auto.offset.reset."

// stillRunning returns the reason why the group cannot be changed; empty if it has no members.
func (g group) stillRunning() string {
	var names []string
	for i := range g.Members {
		names = append(names, text.Clip(nameOf(&g.Members[i]), 60)+" at "+lag.Host(&g.Members[i]))
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("%s has %s: %s. Stop them first. A killed consumer remains a member until its session times out.", g.title(),
		text.Plural(len(names), "member"), text.List(names))
}

// committed returns the group's offsets as the basis of a change.
func (g group) committed() string {
	basis := []byte("offsets")
	for _, p := range g.Partitions {
		basis = fmt.Appendf(basis, " %s/%d=%s", p.Topic, p.Partition, countOrNone(p.Committed).Text)
	}
	return string(basis)
}

// loadForDeletion refuses the group of a redrive.
func loadForDeletion(r *web.Request) (group, error) {
	g, err := loadForChange(r, kmsg.ACLOperationDelete)
	if err != nil {
		return g, err
	}
	if err := deadletter.ProtectProgress(r.Context(), r.Kadm(), g.Name); err != nil {
		return g, web.Errorf(http.StatusConflict, "The group %v. 'troupe group delete --force' deletes it anyway.", err)
	}
	return g, nil
}

func planDelete(r *web.Request) (*web.Change, error) {
	g, err := loadForDeletion(r)
	if err != nil {
		return nil, err
	}
	if reason := g.stillRunning(); reason != "" {
		return nil, web.Errorf(http.StatusConflict, "%s", reason)
	}
	if g.isQueue() {
		return planQueueDeletion(r, g)
	}
	name, title := g.Name, g.title()
	change := &web.Change{Question: "Delete group " + title + "?",
		Lead:     "All its committed offsets are lost, including those in topics that you cannot see. " + withoutOffsets,
		Commands: []text.Command{r.Command("group delete", []string{name})}, Button: "Delete group", Destroys: true, Back: web.GroupURL(name),
		Basis: g.committed(),
		Do: func(r *web.Request) (web.Done, error) {
			_, err := r.Kadm().DeleteGroup(r.Context(), name)
			return web.Done{Message: title + " is deleted.", URL: web.URL("groups")}, err
		}}
	if len(g.Partitions) > 0 {
		lag.Measure(r, g.survey, g.Group)
		change.Preview = []web.Block{g.partitionTable(r)}
	}
	return change, nil
}

func planOffsetDeletion(r *web.Request) (*web.Change, error) {
	g, err := loadForDeletion(r)
	if err != nil {
		return nil, err
	}
	name, topic := g.Name, g.survey.Topic(r.Value("topic"))
	g.Partitions = slices.DeleteFunc(g.Partitions, func(p admin.PartitionLag) bool { return p.Topic != r.Value("topic") })
	switch {
	case topic == nil || len(g.Partitions) == 0:
		return nil, web.Errorf(http.StatusNotFound, "%s has no offsets in this topic.", g.title())
	case slices.ContainsFunc(g.Partitions, func(p admin.PartitionLag) bool { return p.Member != "" }):
		return nil, web.Errorf(http.StatusConflict, "%s", g.stillRunning())
	}
	lag.Measure(r, g.survey, g.Group)
	ids := topicIDs{topic.Name: topic.ID}
	return &web.Change{Question: "Delete the offsets of " + g.title() + " in " + topic.Name + "?", Lead: withoutOffsets,
		Preview:  []web.Block{g.partitionTable(r)},
		Commands: []text.Command{r.Command("group delete-offsets", []string{name, topic.Name})},
		Button:   "Delete offsets", Destroys: true, Back: web.GroupURL(name), Basis: g.committed(),
		Do: func(r *web.Request) (web.Done, error) {
			if err := ids.check(r); err != nil {
				return web.Done{}, err
			}
			if err := r.Admin().DeleteOffsets(r.Context(), name, topic.Name); err != nil {
				return web.Done{}, err
			}
			done := web.Done{Message: "The offsets in " + topic.Name + " are deleted.", URL: web.GroupURL(name)}
			if _, err := loadGroup(r, name); err != nil { // a group may end with its last offset
				done.URL = web.URL("groups")
			}
			return done, nil
		}}, nil
}

// topicIDs are the topics that a question was about.
type topicIDs map[string][16]byte

// check returns an error if one of them has been deleted since.
func (ids topicIDs) check(r *web.Request) error {
	names := slices.Collect(maps.Keys(ids))
	s, err := r.Admin().Survey(r.Context(), admin.SurveyOptions{Topics: names})
	for i := 0; err == nil && i < len(names); i++ {
		if t := s.Topic(names[i]); t == nil || t.ID != ids[t.Name] {
			err = web.Errorf(http.StatusConflict, "The topic %s was deleted since the preview. Nothing was changed.", names[i])
		}
	}
	return err
}

func planRemoval(r *web.Request) (*web.Change, error) {
	g, err := loadForChange(r, kmsg.ACLOperationRead)
	if err != nil {
		return nil, err
	}
	member := r.Value("member")
	if !slices.ContainsFunc(g.Members, func(m admin.Member) bool { return m.ID == member || m.Instance == member && member != "" }) {
		return nil, web.Errorf(http.StatusNotFound, "%s has no such member any more.", g.title())
	}
	removal, err := r.Admin().PlanRemoval(r.Context(), g.Name, member)
	if err != nil {
		return nil, err
	}
	m, command := &removal.Member, r.Command("group remove-member", []string{g.Name, member})
	lead, basis := "Its partitions are reassigned to the other members, which resume from its committed offsets.", m.ID
	if removal.Alive {
		basis = "" // it differs from that of a silent member, and needs no second look
		lead = "It is alive, and will join again. " + lead
		command = command.With("--force")
	}
	facts := []web.Fact{{Label: "Member", Value: web.Text(m.ID)}, {Label: "Host", Value: web.Text(lag.Host(m))},
		{Label: "Partitions", Value: assignment(*m)}}
	if removal.Known {
		facts = append(facts, web.Fact{Label: "Since its last heartbeat", Value: web.Duration(removal.Silent)})
	}
	return &web.Change{Question: "Remove " + text.Clip(nameOf(m), 100) + " from " + g.title() + "?", Lead: lead,
		Preview: []web.Block{web.Facts{Items: facts}}, Commands: []text.Command{command}, Button: "Remove member", Destroys: true,
		Basis: basis,
		Back:  web.GroupURL(g.Name), Do: func(r *web.Request) (web.Done, error) {
			return web.Done{Message: "The member is removed.", URL: web.GroupURL(removal.Group)}, r.Admin().RemoveMember(r.Context(), removal)
		}}, nil
}
