package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/text"
)

func (s *survey) findACLs(ctx context.Context, _ *listing) error {
	if s.SkipACLs {
		return nil
	}
	acls, err := s.sourceACLs(ctx)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		s.plan.MissingRights = append(s.plan.MissingRights, "Describe on the cluster, for its ACLs (--skip-acls leaves them out)")
	case err != nil && !errors.Is(err, kerr.SecurityDisabled):
		return err
	case len(acls) > 0 && s.img.Layers(s.node.ID, s.node.Static).Text("authorizer.class.name") == "":
		s.leaveBehind("The protection by %s: they are stored, but this cluster has no authorizer.class.name, so every client can read the copies.",
			text.Plural(len(acls), "ACL"))
	}
	s.plan.ACLs = len(acls)
	present := map[message.ACL]bool{}
	for _, a := range acls {
		present[a] = true
	}
	for _, a := range s.firstACLs(s.img) {
		if err == nil && !present[a] {
			s.plan.OnlyHere = append(s.plan.OnlyHere, fmt.Sprintf("The ACL %q is removed.", access.Text(&a)))
		}
	}
	return nil
}

// findUsers reports what it can see, since neither is needed for the copy.
func (s *survey) findUsers(ctx context.Context, _ *listing) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// An empty list stands for all users too. Kafka never answers a null one that it has to refuse.
	q := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}}
	users, has := map[string]bool{}, map[string]bool{}
	if r, err := q.RequestWith(ctx, s.source.kafka); err == nil {
		for _, one := range r.Results {
			users[one.User] = true
		}
	}
	for c := range s.img.Credentials() {
		has[c.User] = true
	}
	if missing := slices.DeleteFunc(sortedKeys(users), func(name string) bool { return has[name] }); len(missing) > 0 {
		s.leaveBehind("The passwords of %s: no cluster gives them away. Create each with `troupe user add`.", nameSome("user", missing))
	} else if len(users) == 0 && strings.HasPrefix(strings.ToUpper(s.Source["security.protocol"]), "SASL") {
		s.leaveBehind("Passwords: no cluster gives them away. Create each user here with `troupe user add`.")
	}
	if quotas, _ := s.source.admin().DescribeClientQuotas(ctx, false, nil); len(quotas) > 0 {
		s.leaveBehind("%s: set them here with `troupe quota set`.", text.Plural(len(quotas), "client quota"))
	}
	return nil
}
