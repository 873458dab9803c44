package mirror

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// account has the passwords of a user, or the quotas of an entity.
type account struct {
	// user is empty for the quotas of other entities.
	user        string
	credentials []backup.Credential
	quota       backup.Quota
}

// key identifies the account in a cluster.
func (a account) key(names rights.Renames) string {
	if a.quota.Entity == nil {
		return userKey + names.User(a.user)
	}
	key := "quota"
	for _, kind := range sortedKeys(a.quota.Entity) {
		switch name := a.quota.Entity[kind]; {
		case name == nil:
			key += " " + kind
		case kind == "user":
			key += " user=" + strconv.Quote(names.User(*name))
		default:
			key += " " + kind + "=" + strconv.Quote(*name)
		}
	}
	return key
}

// sum does not depend on the user's name. It is empty for the zero account.
func (a account) sum() string {
	if len(a.credentials)+len(a.quota.Values) == 0 {
		return ""
	}
	h := sha256.New()
	for _, c := range a.credentials {
		fmt.Fprintf(h, "%d %d %x %x %x\n", c.Mechanism, c.Iterations, c.Salt, c.StoredKey, c.ServerKey)
	}
	for _, name := range sortedKeys(a.quota.Values) {
		fmt.Fprintf(h, "%s %x\n", name, a.quota.Values[name])
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// accountsOf returns a cluster's accounts by key. A user gives way to one that is renamed to it.
func accountsOf(saved backup.Metadata, names rights.Renames) map[string]account {
	all, back, exists := map[string]account{}, names.Inverse(), map[string]bool{}
	for _, c := range saved.Credentials {
		exists[c.User] = true
	}
	isReplaced := func(user string) bool {
		other := back.User(names.User(user))
		return other != user && exists[other]
	}
	for _, c := range saved.Credentials {
		if !isReplaced(c.User) {
			c.User = names.User(c.User)
			all[userKey+c.User] = account{user: c.User, credentials: append(all[userKey+c.User].credentials, c)}
		}
	}
	for _, q := range saved.Quotas {
		a := account{quota: backup.Quota{Entity: maps.Clone(q.Entity), Values: q.Values}}
		if user := q.Entity["user"]; user != nil {
			if isReplaced(*user) {
				continue
			}
			a.user = names.User(*user)
			a.quota.Entity["user"] = new(a.user)
		}
		all[a.key(nil)] = a
	}
	return all
}

// backupMetadata sends the query of a backup, so the hashes need exactly a backup's permissions.
func (c *cluster) backupMetadata(ctx context.Context) (*cut.Metadata, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var reply cut.Reply
	field := tagged.Field{Tag: protocol.BackupTag, Unsupported: errNoMirroring}
	if err := field.Ask(ctx, c.kafka, cut.Query{Metadata: true}, &reply); err != nil {
		return nil, err
	}
	if reply.Metadata == nil {
		return nil, cmp.Or(problemError(reply.Problem), errNoMirroring)
	}
	return reply.Metadata, nil
}

// accountPair is an account on both sides. One that does not exist is zero.
type accountPair struct {
	rights.Account
	key          string
	here, source account
}

// either returns one that exists, if any does.
func (p accountPair) either() account {
	if p.Source != "" {
		return p.source
	}
	return p.here
}

// pairAccounts returns the accounts of both clusters, ordered by key. moved has principals.
func (s *rightsSync) pairAccounts(ctx context.Context, moved map[string]bool) (pairs []accountPair, err error) {
	l := s.link
	there, err := l.source.backupMetadata(ctx)
	img := l.node.Image()
	if err != nil || img == nil {
		return nil, cmp.Or(err, errDeleted)
	}
	layers, back := img.Layers(l.node.ID, l.node.Static), l.renames().Inverse()
	here, source := accountsOf(cut.MetadataOf(img, layers).Saved, nil), accountsOf(there.Saved, l.renames())
	copied := img.AccountNotes(there.Saved.Cluster, message.AccountCopied)
	superUsers := setting.SuperUsers(layers.Text("super.users"))
	keys := slices.Concat(sortedKeys(here), sortedKeys(source), sortedKeys(copied))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		p := accountPair{key: key, here: here[key], source: source[key], Account: rights.Account{
			Here: here[key].sum(), Source: source[key].sum(), Copied: copied[key], IsFailback: l.Failback}}
		a := p.either()
		p.Given = there.Copied[img.Cluster+" "+a.key(back)]
		p.HasMoved = moved["User:"+a.user]
		// A client with the right to create a mirror must not become a super user by it.
		p.IsProtected = a.credentials != nil &&
			(slices.Contains(superUsers, "User:"+a.user) || slices.Contains(l.node.ConfiguredUsers, a.user))
		pairs = append(pairs, p)
	}
	return pairs, nil
}

// copyAccounts notes each account as pending before it changes it. So a conductor that ends in
// between leaves none that looks like this cluster's own.
func (s *rightsSync) copyAccounts(ctx context.Context, r *sourceRights) error {
	l := s.link
	img, m := l.mirror()
	if m == nil {
		return errDeleted
	}
	pairs, err := s.pairAccounts(ctx, s.aclFacts(img, &m.Mirror, r).MovedPrincipals())
	if _, m := l.mirror(); err != nil || m == nil || m.State != message.MirrorRunning {
		return err
	}
	var changes []accountPair
	before, after := map[string]string{}, map[string]string{}
	r.otherPasswords = nil
	for _, p := range pairs {
		switch follows, copied := p.Decide(); {
		case follows:
			changes = append(changes, p)
			after[p.key] = copied
			if p.Copied != rights.Pending {
				before[p.key] = rights.Pending
			}
			continue
		case copied != p.Copied:
			before[p.key] = copied
		}
		if p.here.credentials != nil && p.Source != "" && p.Here != p.Source && !p.IsProtected {
			r.otherPasswords = append(r.otherPasswords, p.here.user)
		}
	}
	if err := s.noteAccounts(ctx, message.AccountCopied, before); err != nil {
		return err
	}
	for some := range slices.Chunk(changes, accountsPerRequest) {
		if err := l.local.storeAccounts(ctx, some); err != nil {
			return err
		}
	}
	return s.noteAccounts(ctx, message.AccountCopied, after)
}

// storeAccounts makes accounts equal to the source's. A request may name a user only once.
func (c *cluster) storeAccounts(ctx context.Context, pairs []accountPair) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := c.storeQuotas(ctx, pairs)
	for _, mechanism := range scramMechanisms {
		err = cmp.Or(err, c.storePasswords(ctx, pairs, int8(mechanism)))
	}
	return err
}

func (c *cluster) storePasswords(ctx context.Context, pairs []accountPair, mechanism int8) (err error) {
	var set []backup.Credential
	var gone []kadm.DeleteSCRAM
	fits := func(k backup.Credential) bool { return k.Mechanism == mechanism }
	for _, p := range pairs {
		if i := slices.IndexFunc(p.source.credentials, fits); i >= 0 {
			set = append(set, p.source.credentials[i])
		} else if slices.ContainsFunc(p.here.credentials, fits) {
			gone = append(gone, kadm.DeleteSCRAM{User: p.here.user, Mechanism: kadm.ScramMechanism(mechanism)})
		}
	}
	if len(gone) > 0 {
		results, failure := c.admin().AlterUserSCRAMs(ctx, gone, nil)
		err = cmp.Or(failure, results.Error())
	}
	if len(set) == 0 {
		return err
	}
	problems, failure := c.decide(ctx, mirroring.Query{Credentials: set}, len(set))
	for _, p := range problems {
		err = cmp.Or(err, problemError(p))
	}
	return cmp.Or(err, failure)
}

func (c *cluster) storeQuotas(ctx context.Context, pairs []accountPair) error {
	var entries []kadm.AlterClientQuotaEntry
	for _, p := range pairs {
		var e kadm.AlterClientQuotaEntry
		entity := p.either().quota.Entity
		for _, kind := range sortedKeys(entity) {
			e.Entity = append(e.Entity, kadm.ClientQuotaEntityComponent{Type: kind, Name: entity[kind]})
		}
		for _, name := range sortedKeys(p.source.quota.Values) {
			e.Ops = append(e.Ops, kadm.AlterClientQuotaOp{Key: name, Value: p.source.quota.Values[name]})
		}
		for _, name := range sortedKeys(p.here.quota.Values) {
			if _, stays := p.source.quota.Values[name]; !stays {
				e.Ops = append(e.Ops, kadm.AlterClientQuotaOp{Key: name, Remove: true})
			}
		}
		if e.Ops != nil {
			entries = append(entries, e)
		}
	}
	if entries == nil {
		return nil
	}
	results, err := c.admin().AlterClientQuotas(ctx, entries)
	for _, one := range results {
		err = cmp.Or(err, one.Err)
	}
	return err
}
