package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// ErrWouldExpire is never returned, since retention pauses for an undeleted topic.
var ErrWouldExpire = errors.New("retention would delete old records at once")

// UndeleteOptions are the options of [Client.UndeleteTopic].
type UndeleteOptions struct {
	// ID chooses among several deleted topics that had the name.
	ID string
	// As is a new name. The topic's origin.topics then has the former name.
	As string
	// Settings may change retention.ms, retention.bytes, retention.paused.until and cleanup.policy
	// before they apply.
	Settings map[string]string
	// SkipRules allows a new name that the ACLs protect less than the former name.
	SkipRules bool
	// Force undeletes although running consumers may have positions in a later topic of that name.
	Force bool
	// RefuseExpiry has no effect, since retention pauses for an undeleted topic.
	RefuseExpiry bool
	// DryRun only checks and reports.
	DryRun bool
}

// Undeleted is the result of [Client.UndeleteTopic].
type Undeleted struct {
	// Name is the topic's name on its return.
	Name  string       `json:"name"`
	Topic DeletedTopic `json:"topic"`
	// Expired counts the offsets that are beyond the topic's retention; -1 if that is unknown.
	Expired int64 `json:"expired_records"`
	// KeptUntil is the end of the pause in which no record is deleted for its age; zero without one.
	KeptUntil time.Time `json:"kept_until,omitzero"`
	Warnings  []string  `json:"warnings"`
}

// ExpiredText returns a clause on what retention will delete; empty if that is nothing.
func (u Undeleted) ExpiredText() string {
	switch {
	case u.Expired < 0:
		return "not all partitions answer, so it is unknown what retention will delete" + u.pauseText()
	case u.Expired == 0:
		return ""
	}
	return fmt.Sprintf("retention will delete %s of %s%s", text.Count(u.Expired),
		text.Plural(u.Topic.Records, "record"), u.pauseText())
}

func (u Undeleted) pauseText() string {
	if u.KeptUntil.IsZero() {
		return ""
	}
	return ", but none for its age before " + protocol.PauseEnd(u.KeptUntil)
}

// UndeleteTopic brings a deleted topic back with its records, settings, committed offsets, queue
// state and NATS consumers. It copies nothing, and needs ALTER on the cluster. If records are near
// the topic's limit of age or beyond it, retention pauses for up to a day.
//
// It never replaces a topic: the error is then kerr.TopicAlreadyExists. It also has the errors of
// [Client.FindDeletedTopic], and [ErrGroupHasMembers] where [UndeleteOptions.Force] is needed.
func (c *Client) UndeleteTopic(ctx context.Context, name string, options UndeleteOptions) (Undeleted, error) {
	t, err := c.FindDeletedTopic(ctx, name, options.ID)
	if err != nil {
		return Undeleted{}, err
	}
	q := protocol.Undelete{ID: t.ID, Name: cmp.Or(options.As, name), Settings: options.Settings,
		SkipRules: options.SkipRules, DryRun: true}
	reply, err := askQuorum(ctx, c, protocol.DeletedQuery{Undelete: &q})
	if err != nil {
		return Undeleted{}, err
	}
	warnings, err := checkConsumers(ctx, c, t, q.Name, options.Force)
	if err != nil {
		return Undeleted{}, err
	}
	u := Undeleted{Name: q.Name, Topic: t}
	var byAge int64
	u.Expired, byAge = countExpired(ctx, c, t, reply, 0)
	if err := u.planPause(ctx, c, &q, reply.RetentionMillis, byAge); err != nil {
		return Undeleted{}, err
	}
	if !options.DryRun {
		q.DryRun = false
		reply, err = askQuorum(ctx, c, protocol.DeletedQuery{Undelete: &q})
	}
	u.Warnings = append(warnings, reply.Warnings...)
	return u, err
}

// neededPause returns 0 unless records or tombstones would expire soon after the topic's return.
// byAge counts the records that have expired already.
func neededPause(ctx context.Context, c *Client, t DeletedTopic, name string, limitMillis, byAge int64) time.Duration {
	pause := protocol.RetentionPause(name, t.isBucket, limitMillis)
	if pause > 0 && byAge == 0 {
		_, byAge = countExpired(ctx, c, t, protocol.DeletedReply{RetentionMillis: limitMillis}, pause)
	}
	switch {
	case byAge > 0:
		return pause
	case t.tombstoneMillis > 0:
		return protocol.TombstonePause(name, t.isBucket, time.Since(t.DeletedAt), t.tombstoneMillis, limitMillis)
	}
	return 0
}

// planPause adds retention.paused.until to a dry run that has passed, if that is needed.
func (u *Undeleted) planPause(ctx context.Context, c *Client, q *protocol.Undelete, limitMillis, byAge int64) error {
	if _, isChosen := q.Settings[protocol.RetentionPausedUntil]; isChosen {
		return nil
	}
	pause := neededPause(ctx, c, u.Topic, q.Name, limitMillis, byAge)
	if pause == 0 {
		return nil
	}
	end, paused := time.Now().Add(pause).Truncate(time.Second), *q
	paused.Settings = map[string]string{protocol.RetentionPausedUntil: protocol.PauseEnd(end)}
	maps.Copy(paused.Settings, q.Settings)
	_, err := askQuorum(ctx, c, protocol.DeletedQuery{Undelete: &paused})
	if err == nil {
		*q = paused
		u.KeptUntil = end.UTC()
	}
	return err
}

// checkConsumers looks for groups that are running on the name under which a topic returns. Most
// clients keep their positions when a name gets another topic, and commit them there.
func checkConsumers(ctx context.Context, c *Client, t DeletedTopic, name string, isForced bool) ([]string, error) {
	groups, err := subscribedGroups(ctx, c, name)
	if len(groups) == 0 && err != nil {
		return []string{"it is unknown whether consumers of " + name + " are running: " + err.Error()}, nil
	}
	if len(groups) == 0 {
		return []string{}, nil
	}
	namesakes, err := c.DeletedTopics(ctx, DeletedOptions{Name: name, Sizes: true})
	later := namesakes[1+slices.IndexFunc(namesakes, func(other DeletedTopic) bool { return other.ID == t.ID }):]
	if !isForced && slices.ContainsFunc(later, func(other DeletedTopic) bool { return other.Records != 0 }) {
		return nil, refuse(ErrGroupHasMembers, "the consumers of %s have positions in a later topic %s, "+
			"and would skip or repeat records: stop them first", text.List(groups), name)
	}
	return []string{fmt.Sprintf("the consumers of %s are running: they may need a restart to notice the topic, "+
		"and can skip records if another topic has had the name %s meanwhile", text.List(groups), name)}, err
}

// subscribedGroups returns the groups whose members read a topic by offsets. After an error, the
// list can be incomplete.
func subscribedGroups(ctx context.Context, c *Client, topic string) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	s, err := c.Survey(ctx, SurveyOptions{Topics: []string{topic}})
	if err != nil {
		return nil, err
	}
	groups, err := s.listGroups(ctx)
	s.describeGroups(ctx, groups, withRights)
	for _, facts := range groups {
		if g := s.groupOf(facts); g.Type != shareKind && slices.Contains(facts.subscribed, topic) {
			names = append(names, text.Clip(g.Name, 60))
		}
	}
	return names, err
}

// countExpired returns Undeleted.Expired for the limits in a reply, after some time from now, and
// the part that is beyond the limit of age. Both are -1 if they are unknown.
func countExpired(ctx context.Context, c *Client, t DeletedTopic, limits protocol.DeletedReply,
	after time.Duration) (all, byAge int64) {
	q := protocol.DeletedFilter{Name: t.Name}
	if limits.RetentionMillis >= 0 {
		q.Since = max(time.Now().Add(after).UnixMilli()-limits.RetentionMillis, 0)
	} else if limits.RetentionBytes < 0 {
		return 0, 0
	}
	logs := measureDeleted(ctx, c, q, t)[t.ID]
	if len(logs) != t.Partitions {
		return -1, -1
	}
	loss := RetentionLoss{added: retention{millis: limits.RetentionMillis, bytes: limits.RetentionBytes}}
	for _, l := range logs {
		if l.End > l.Start {
			loss.addPartition(&Log{Start: l.Start, End: l.End, Size: l.Bytes}, l.FirstSince)
		}
		if limits.RetentionMillis >= 0 {
			byAge += max(min(l.FirstSince, l.End)-l.Start, 0)
		}
	}
	return loss.Records, byAge
}
