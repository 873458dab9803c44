package mirror

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// userKey is the beginning of the key of a user's account.
const userKey = "user "

// accountsPerRequest limits the users, quotas or notes of one request.
const accountsPerRequest = 500

var scramMechanisms = []message.SCRAMMechanism{message.SCRAMSHA256, message.SCRAMSHA512}

// listUsers reads the names of the source's users that have a stored password.
func (s *rightsSync) listUsers(ctx context.Context, r *sourceRights) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// An empty list stands for all users too. Kafka never answers a null one that it has to refuse.
	q := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}}
	response, err := q.RequestWith(ctx, s.link.source.kafka)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return err
	}
	r.mechanisms = map[string][]message.SCRAMMechanism{}
	for _, one := range response.Results {
		name := s.link.renames().User(one.User)
		for _, c := range one.CredentialInfos {
			r.mechanisms[name] = append(r.mechanisms[name], message.SCRAMMechanism(c.Mechanism))
		}
	}
	return nil
}

func hasPassword(img *image.Image, user string, mechanisms []message.SCRAMMechanism) bool {
	return slices.ContainsFunc(mechanisms, func(m message.SCRAMMechanism) bool {
		return img.Credential(user, m) != nil
	})
}

const deletedHereProblem = "This cluster has deleted %s, who can still log in at the source: " +
	"run `troupe user delete` there, unless the deletion was a mistake."

// hasDeleted reports whether, in a failback, this cluster no longer has a user that the source saw
// here while it was the standby. The notes and the name are the source's.
func (d *definition) hasDeleted(img *image.Image, seenThere map[string]string, name string) bool {
	return d.Failback && seenThere[userKey+name] != "" && !hasPassword(img, d.renames().User(name), scramMechanisms)
}

// login returns the mirror's own user at the source, which no client needs here.
func (d *definition) login() string {
	return d.renames().User(userOf(d.Source))
}

// noteSeen remembers the source's users, so that a deleted one is recognized here.
func (s *rightsSync) noteSeen(ctx context.Context, r *sourceRights) error {
	l := s.link
	img, m := l.mirror()
	if img == nil {
		return errDeleted
	}
	stored := img.AccountNotes(l.sourceCluster, message.AccountSeen)
	seen := maps.Clone(stored)
	maps.Copy(seen, r.seen)
	for key, value := range r.seenThere {
		if value == rights.SeenOnBoth && r.seen == nil {
			seen[userKey+l.renames().User(strings.TrimPrefix(key, userKey))] = value
		}
	}
	for name := range r.mechanisms {
		seen[userKey+name] = rights.SeenAtSource
	}
	changed := map[string]string{}
	for key, before := range seen {
		name := strings.TrimPrefix(key, userKey)
		seen[key] = rights.Seen(before, r.mechanisms[name] != nil, hasPassword(img, name, scramMechanisms))
		if seen[key] != stored[key] {
			changed[key] = seen[key]
		}
	}
	maps.DeleteFunc(seen, func(_, value string) bool { return value == "" })
	r.seen = seen
	if m == nil || m.State >= message.MirrorFailedOver {
		return nil
	}
	return s.noteAccounts(ctx, message.AccountSeen, changed)
}

// noteAccounts returns when this node's metadata has the notes. An empty one is removed.
func (s *rightsSync) noteAccounts(ctx context.Context, kind string, notes map[string]string) error {
	l := s.link
	for keys := range slices.Chunk(sortedKeys(notes), accountsPerRequest) {
		q := &message.NoteAccounts{Mirror: l.name, Key: kind}
		for _, key := range keys {
			entry := message.ConfigEntry{Name: key}
			if notes[key] != "" {
				entry.Value = new(notes[key])
			}
			q.Accounts = append(q.Accounts, entry)
		}
		if err := l.local.decideOne(ctx, mirroring.Query{Accounts: q}); err != nil {
			return err
		}
		err := await(ctx, func() bool {
			img := l.node.Image()
			return img != nil && !slices.ContainsFunc(keys, func(key string) bool {
				return img.Config(message.ResourceAccount, l.sourceCluster+" "+key)[kind] != notes[key]
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// renameAuthors returns a group's settings with this cluster's names for the users who set them,
// since a queue acts with their rights.
func (d *definition) renameAuthors(settings map[string]string) map[string]string {
	if len(d.RenameUsers) == 0 {
		return settings
	}
	renamed := maps.Clone(settings)
	for name, value := range settings {
		if !setting.IsAuthor(name) {
			continue
		}
		authors := access.DecodeAuthors(value)
		for i := range authors {
			authors[i].Principal = d.renames().Principal(authors[i].Principal)
		}
		renamed[name] = access.EncodeAuthors(authors)
	}
	return renamed
}
