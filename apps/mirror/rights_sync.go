package mirror

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// policyInterval is how often a source that refuses to show its settings is asked for them. It logs
// each refusal.
const policyInterval = 10 * time.Minute

// rightsSync copies and compares ACLs, users and quotas.
type rightsSync struct {
	link     *link
	compared atomic.Pointer[comparedRights]
	// turn is held from reading the source until the result is stored, and guards the fields below.
	turn     turn
	last     sourceRights
	policyAt time.Time
	// first are the ACLs with which a new mirror is stored. Its survey sets them.
	first []message.ACL
}

// sourceRights is the result of a round, with this cluster's names for users. It does not change.
type sourceRights struct {
	acls []message.ACL
	// areCopied is false if the round has only read the ACLs.
	areCopied bool
	// aclsErr is SECURITY_DISABLED without an authorizer, and with --skip-acls.
	aclsErr error
	policy  security.Policy
	// inputs are the topics of each moved group. groupsHere is only for a filtered failback.
	inputs     map[string][]string
	groupsHere []string
	// seen has message.AccountSeen by key.
	seen map[string]string
	// seenThere has the source's notes about the users of this cluster.
	seenThere map[string]string
	// usersErr is why users are not listed, and copyErr why they are not copied.
	usersErr, copyErr error
	// otherPasswords are the users that keep another password here, although users are copied.
	otherPasswords []string
	// mechanisms has those of each user.
	mechanisms map[string][]message.SCRAMMechanism
}

// syncACLs makes a round. Only a failure of the ACLs is an error, since it must hold back topics.
func (s *rightsSync) syncACLs(ctx context.Context) error {
	r, err := s.readRights(ctx)
	if err == nil && !errors.Is(r.aclsErr, kerr.SecurityDisabled) {
		return r.aclsErr
	}
	return err
}

// readRights reads the source's ACLs and users, and copies them if the mirror is running.
func (s *rightsSync) readRights(ctx context.Context) (*sourceRights, error) {
	l := s.link
	if err := s.turn.take(ctx); err != nil {
		return nil, err
	}
	defer s.turn.release()
	if err := l.source.reach(ctx); err != nil {
		return nil, err
	}
	img, m := l.mirror()
	if img == nil {
		return nil, errDeleted
	}
	r := s.last
	if err := s.readACLs(ctx, img, &r); err != nil {
		return nil, err
	}
	isRunning := m != nil && m.State == message.MirrorRunning
	r.areCopied = isRunning && r.aclsErr == nil
	if r.areCopied {
		if err := s.readGroupsHere(ctx, m.MovedGroups, &r); err != nil {
			return nil, err
		}
		if err := s.copyACLs(ctx, &r); err != nil {
			return nil, err
		}
	}
	copiesAccess := !l.SkipACLs || l.CopyUsers
	if isRunning && l.hasCuts && copiesAccess && !errors.Is(r.aclsErr, kerr.ClusterAuthorizationFailed) {
		l.report(ctx, "blocks are not copied", s.copyBlocks(ctx, img))
	}
	r.usersErr = s.listUsers(ctx, &r)
	if isRunning && l.CopyUsers {
		r.copyErr = s.copyAccounts(ctx, &r)
		l.report(ctx, "users and quotas are not copied", r.copyErr)
	}
	if r.usersErr == nil {
		l.report(ctx, "the list of users is not saved", s.noteSeen(ctx, &r))
	}
	s.last = r
	return &r, ctx.Err()
}

// readACLs also reads the settings that decide on access, as far as the source shows them.
func (s *rightsSync) readACLs(ctx context.Context, img *image.Image, r *sourceRights) error {
	l := s.link
	var all []message.ACL
	r.aclsErr = kerr.SecurityDisabled
	if !l.SkipACLs {
		all, r.aclsErr = l.sourceACLs(ctx)
	}
	if r.aclsErr != nil && !errors.Is(r.aclsErr, kerr.SecurityDisabled) &&
		!errors.Is(r.aclsErr, kerr.ClusterAuthorizationFailed) {
		return r.aclsErr
	}
	r.acls = l.renames().ACLs(all)
	isShown := r.aclsErr == nil && !r.policy.HidesSuperUsers && l.hasCuts
	isDue := time.Since(s.policyAt) > policyInterval
	if !isShown && !isDue {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r.policy = security.Policy{HidesDefault: true, HidesSuperUsers: true}
	if r.aclsErr == nil {
		r.policy = security.FindPolicy(ctx, l.source.kafka, all)
	}
	if !isDue && !r.policy.HidesDefault {
		return nil
	}
	own, err := s.askRights(ctx, img)
	if own != nil {
		r.policy.AllowsByDefault = own.AllowsByDefault
		r.policy.HidesDefault = false
		r.seenThere = own.Seen
	}
	if err == nil {
		s.policyAt = time.Now()
		s.last = *r
	}
	return err
}

// askRights returns nil for Kafka, and for a source that refuses the query.
func (s *rightsSync) askRights(ctx context.Context, img *image.Image) (*mirroring.Rights, error) {
	if !s.link.hasCuts {
		return nil, nil
	}
	reply, err := step(ctx, s.link.source.kafka, mirroring.Query{Rights: img.Cluster})
	if isRefusal(reply.Problem) {
		return nil, nil
	}
	return reply.Rights, err
}
