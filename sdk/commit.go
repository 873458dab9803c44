package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

const (
	// commitInterval is the time between two commits of Consume.
	commitInterval = time.Second
	// transactionInterval is the least time between the beginnings of two transactions.
	transactionInterval = 10 * time.Millisecond
	// commitTimeout limits a commit of offsets, and all attempts at the last commit of a partition.
	commitTimeout = 10 * time.Second
)

// update is the position that a commit has for a partition.
type update struct {
	partition *partition
	position
	done    progress
	changes int // of the partition, when the position was made
}

// commitLoop commits until ctx ends. That does not end a running commit, whose outcome would be
// unknown then.
func (s *session) commitLoop(ctx context.Context) {
	var added chan struct{}
	if s.transactional {
		added = s.scheduler.outbox.added
	}
	for failures := 0; ctx.Err() == nil; {
		began := time.Now()
		s.committing <- struct{}{}
		err := s.commit(s.alive)
		<-s.committing
		if err != nil {
			failures++
			requestBackoff.Wait(ctx, failures)
			continue
		}
		failures = 0
		select {
		case <-ctx.Done():
		case <-time.After(commitInterval):
		case <-added:
			delay.For(ctx, transactionInterval-time.Since(began))
		}
	}
}

// commitLast takes partitions from the scheduler. If commit is true, it first commits what is
// handled. No commit for them is running when it returns.
func (s *session) commitLast(of func(*partition) bool, commit bool) {
	ctx, cancel := context.WithTimeout(s.alive, commitTimeout)
	defer cancel()
	scheduler := s.scheduler
	select {
	case s.committing <- struct{}{}:
	case <-ctx.Done():
		scheduler.mu.Lock()
		s.cancelCommit()
		scheduler.mu.Unlock()
		s.committing <- struct{}{}
	}
	defer func() { <-s.committing }()
	unsaved := func() bool {
		scheduler.mu.Lock()
		defer scheduler.mu.Unlock()
		return slices.ContainsFunc(scheduler.all(), func(p *partition) bool { return of(p) && p.unsaved() })
	}
	for failures := 0; commit && ctx.Err() == nil && unsaved(); {
		if err := s.commit(ctx); err != nil {
			commit = !fault.Incurable(err) && !errors.Is(err, kerr.UnknownMemberID)
			failures++
			requestBackoff.Wait(ctx, failures)
		}
	}
	scheduler.mu.Lock()
	defer scheduler.mu.Unlock()
	for _, p := range scheduler.all() {
		if !of(p) {
			continue
		}
		if p.unsaved() {
			s.log.often("handled records are not committed, and may be handled again", "topic", p.Topic, "partition", p.Partition)
		}
		if p.done.known() {
			s.left[p.TopicPartition] = p
		}
		scheduler.remove(p)
	}
}

// commit stores what is handled. committing is full.
func (s *session) commit(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.scheduler.mu.Lock()
	s.cancelCommit = cancel
	s.scheduler.mu.Unlock()
	var err error
	if s.transactional {
		err = s.commitTransaction(ctx)
	} else {
		err = s.commitHandled(ctx)
	}
	if err != nil {
		err = fault.Explain("offsets were not committed", err)
		s.commitFailed(ctx, err)
	}
	s.setTrouble(&s.troubles.commit, err)
	return err
}

// commitFailed removes the cause of an error, if the member can.
func (s *session) commitFailed(ctx context.Context, err error) {
	if fault.Incurable(err) {
		s.fail(fmt.Errorf("group %s: %w", s.group, err))
		return
	}
	if !errors.Is(err, kerr.RebalanceInProgress) {
		s.log.often("a commit has failed and is repeated", "err", err)
	}
	switch {
	case errors.Is(err, kerr.OffsetMetadataTooLarge):
		s.scheduler.mu.Lock()
		s.scheduler.limitMetadata(s.scheduler.metadataBytes / 2)
		s.scheduler.mu.Unlock()
		if s.transactional {
			s.abandon(err)
		}
	case errors.Is(err, kerr.UnknownTopicID), errors.Is(err, kerr.UnknownTopicOrPartition):
		s.dropDeleted(ctx)
	}
}

// dropDeleted gives up the partitions of topics that no longer exist, so that the others can be
// committed.
func (s *session) dropDeleted(ctx context.Context) {
	scheduler := s.scheduler
	scheduler.mu.Lock()
	all := scheduler.all()
	scheduler.mu.Unlock()
	var topics []string
	for _, p := range all {
		topics = append(topics, p.Topic)
	}
	cluster, _ := s.describe(ctx, slices.Compact(topics)) // it ends the session for such a topic
	scheduler.mu.Lock()
	defer scheduler.mu.Unlock()
	for _, p := range all {
		if state, described := cluster.topics[p.Topic]; described && state.id != p.topicID {
			s.topicChanged(p.Topic)
			scheduler.remove(p)
		}
	}
}

// abandon ends the session without another commit. The next one learns from the broker what was
// committed.
func (s *session) abandon(reason error) {
	s.end(reason)
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	for _, p := range s.scheduler.all() {
		s.scheduler.remove(p)
	}
}

// newUpdate returns the update that commits a partition's progress. mu is held.
func (s *scheduler) newUpdate(p *partition, done progress) update {
	c := checkpoint{p.origin, done, p.newest}
	u := update{p, c.position(), done, p.changes}
	if spanBits(s.metadataBytes) < 0 && len(done.spans) == 1 {
		u.metadata = ""
	}
	p.sent = u.position
	return u
}

// saved notes that the broker has updates. mu is held.
func saved(updates []update) {
	for _, u := range updates {
		u.partition.committed = u.position
		u.partition.saved = u.changes
	}
}

// commitHandled commits the progress of Consume.
func (s *session) commitHandled(ctx context.Context) error {
	scheduler := s.scheduler
	var updates []update
	scheduler.mu.Lock()
	for _, p := range scheduler.all() {
		if p.unsaved() {
			done := p.done.clone()
			done.shrink(scheduler.spanBits) // only after the broker has lowered the limit
			updates = append(updates, scheduler.newUpdate(p, done))
		}
	}
	scheduler.mu.Unlock()
	if _, err := s.commitOffsets(ctx, updates); err != nil {
		return err
	}
	scheduler.mu.Lock()
	defer scheduler.mu.Unlock()
	saved(updates)
	return nil
}

// errExpelled is for partitions from an earlier membership. If the group has expelled a member that
// joins, franz-go gets a new member id without reporting the partitions as lost.
var errExpelled = fmt.Errorf("the group has expelled the member: %w", kerr.UnknownMemberID)

// identity returns the member id and the generation for a commit.
func (s *session) identity(updates []update) (memberID string, generation int32, err error) {
	memberID, generation = s.kafka.GroupMetadata()
	if slices.ContainsFunc(updates, func(u update) bool { return u.partition.memberID != memberID }) {
		s.end(errExpelled)
		return "", 0, errExpelled
	}
	return memberID, generation, nil
}

// commitOffsets commits outside a transaction. answered is false if the request may still arrive.
func (s *session) commitOffsets(ctx context.Context, updates []update) (answered bool, err error) {
	if len(updates) == 0 {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = s.group
	request.MemberID, request.Generation, err = s.identity(updates)
	if err != nil {
		return true, err
	}
	request.InstanceID = s.chosen.instanceID
	for i, u := range updates {
		if i == 0 || updates[i-1].partition.Topic != u.partition.Topic {
			request.Topics = append(request.Topics, kmsg.OffsetCommitRequestTopic{Topic: u.partition.Topic, TopicID: u.partition.topicID})
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition = u.partition.Partition
		p.Offset = u.offset
		p.LeaderEpoch = u.epoch
		p.Metadata = &u.metadata
		topic := &request.Topics[len(request.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	response, err := request.RequestWith(ctx, s.kafka)
	if err != nil {
		return false, err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return true, kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	return true, nil
}
