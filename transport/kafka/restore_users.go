package kafka

import (
	"crypto/sha256"
	"crypto/sha512"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// scramKeyBytes is the size of each mechanism's keys.
var scramKeyBytes = map[message.SCRAMMechanism]int{message.SCRAMSHA256: sha256.Size, message.SCRAMSHA512: sha512.Size}

// addUsers stores keys as a backup has them. Kafka's request cannot: it takes a salted password.
func (q restoreQuery) addUsers(c stage.Context, query *restoring.Query) {
	users := query.Users
	all := make([]message.Problem, len(users))
	for i, u := range users {
		all[i] = q.checkUser(c, u)
	}
	// A request to the controller may name a user only once.
	q.addCredentials(c, users, message.SCRAMSHA256, all, func(c stage.Context) {
		q.addCredentials(c, users, message.SCRAMSHA512, all, func(c stage.Context) { q.reply(c, restoring.Reply{Problems: all}) })
	})
}

func (q restoreQuery) checkUser(c stage.Context, u restoring.User) message.Problem {
	for _, k := range u.Keys {
		if size := scramKeyBytes[k.Mechanism]; size == 0 || len(k.StoredKey) != size || len(k.ServerKey) != size {
			return message.Problem{Code: message.InvalidRequest, Message: "The keys do not fit their mechanism."}
		}
	}
	for mechanism := range scramKeyBytes {
		has := q.Image.Credential(u.Name, mechanism)
		if has != nil && !slices.ContainsFunc(u.Keys, func(k restoring.Keys) bool { return credentialOf(u.Name, k) == *has }) {
			return message.Problem{Code: message.DuplicateResource, Message: "The user exists with another password."}
		}
	}
	if code := q.checkActsFor(userType+":"+u.Name, access.OnCluster(kmsg.ACLOperationAlter)); code != message.OK {
		return message.Problem{Code: code, Message: "The user is in super.users: only a super user may set its password."}
	}
	return message.Problem{}
}

func credentialOf(user string, k restoring.Keys) message.SCRAMCredential {
	return message.SCRAMCredential{User: user, Mechanism: k.Mechanism, Iterations: k.Iterations, Salt: string(k.Salt),
		StoredKey: string(k.StoredKey), ServerKey: string(k.ServerKey)}
}

// addCredentials stores the missing credentials of a mechanism for the users that have no problem
// in all, and notes new problems there.
func (q restoreQuery) addCredentials(c stage.Context, users []restoring.User, mechanism message.SCRAMMechanism, all []message.Problem,
	then func(c stage.Context)) {
	ask := &message.AlterSCRAMCredentials{By: q.loginForController(c)}
	var places []int
	for i, u := range users {
		at := slices.IndexFunc(u.Keys, func(k restoring.Keys) bool { return k.Mechanism == mechanism })
		if at >= 0 && all[i].Code == message.OK && q.Image.Credential(u.Name, mechanism) == nil {
			ask.Upsertions = append(ask.Upsertions, credentialOf(u.Name, u.Keys[at]))
			places = append(places, i)
		}
	}
	if len(places) == 0 {
		then(c)
		return
	}
	askController(c, q.Request, ask, adminTimeout, func(c stage.Context, results *message.Results, p message.Problem) {
		for i, one := range problems(results, p, len(places)) {
			all[places[i]] = one
		}
		then(c)
	})
}

// markDeleted ends the initial passwords of users that the cluster of a backup had deleted.
func (q restoreQuery) markDeleted(c stage.Context, query *restoring.Query) {
	ask := &message.MarkUsersDeleted{Names: query.DeletedUsers}
	p := q.Image.Require(message.MessageLevel(ask), "Restoring the deletion of a user")
	for i := 0; i < len(ask.Names) && p.Code == message.OK; i++ {
		p = checkDeletedUser(q.Request, ask.Names[i])
	}
	if p.Code != message.OK {
		q.reply(c, restoring.Reply{Problem: p})
		return
	}
	askController(c, q.Request, ask, adminTimeout, func(c stage.Context, results *message.Results, p message.Problem) {
		q.reply(c, restoring.Reply{Problem: problems(results, p, 1)[0]})
	})
}

// checkDeletedUser refuses to end the initial password of a super user, unless the client is one.
// The client's own password ends only if somebody else can take over.
func checkDeletedUser(r *Request, user string) message.Problem {
	principal := message.UserPrefix + user
	if code := r.checkActsFor(principal, access.OnCluster(kmsg.ACLOperationAlter)); code != message.OK {
		return message.Problem{Code: code, Message: user + " is in super.users: only a super user may delete it."}
	}
	if principal == r.Principal() && !r.Image.User(user).Exists && !hasStoredAdministrator(r) {
		return message.Problem{Code: message.PolicyViolation, Message: "No other super user has a password."}
	}
	return message.Problem{}
}

// hasStoredAdministrator reports whether a stored user who is not blocked has all rights.
func hasStoredAdministrator(r *Request) bool {
	policy := r.conn.opts.policy
	for c := range r.Image.Credentials() {
		who := message.Person{Principal: message.UserPrefix + c.User}
		if (policy == nil || policy.IsSuperUser(who.Principal)) && r.Image.BlockOf(who) == nil {
			return true
		}
	}
	return false
}
