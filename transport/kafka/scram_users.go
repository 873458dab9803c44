package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// SCRAM users (KIP-554). A request may name a user only once, also if it changes credentials of two
// mechanisms. The response has one result for each user (S112).
var (
	describeUserSCRAM = api{key: 50, min: 0, max: 0, lease: servedWithoutLease,
		schema: "(s)", handle: decoded(onDescribeUserSCRAM)}
	alterUserSCRAM = api{key: 51, min: 0, max: 0, lease: changesMetadata,
		schema: "(s 1) (s 1 4 b b)", handle: decoded(onAlterUserSCRAM)}
)

type describedUser = kmsg.DescribeUserSCRAMCredentialsResponseResult

func onDescribeUserSCRAM(c stage.Context, r *Request, q *kmsg.DescribeUserSCRAMCredentialsRequest) {
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	resp.Results = []describedUser{}
	if refused := refusal(r.checkCluster(c, kmsg.ACLOperationDescribe)); refused.Code != message.OK {
		resp.ErrorMessage = stringOrNil(refused.Message)
		resp.ErrorCode = int16(refused.Code)
		for _, named := range q.Users {
			u := newDescribedUser(named.Name)
			u.ErrorCode = int16(refused.Code)
			resp.Results = append(resp.Results, u)
		}
		r.Respond(c, resp)
		return
	}
	if len(q.Users) == 0 { // null and an empty list stand for all users
		resp.Results = describeAllUsers(r.Image)
	}
	count := map[string]int{}
	for _, u := range q.Users {
		count[u.Name]++
	}
	for _, u := range q.Users {
		if count[u.Name] > 0 {
			resp.Results = append(resp.Results, describeUser(r.Image, u.Name, count[u.Name] > 1))
			count[u.Name] = 0
		}
	}
	r.Respond(c, resp)
}

func newDescribedUser(name string) describedUser {
	u := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
	u.User = name
	u.CredentialInfos = []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{}
	return u
}

// addCredential adds what may be known of a credential: no salt and no key.
func addCredential(u *describedUser, c *message.SCRAMCredential) {
	u.CredentialInfos = append(u.CredentialInfos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{Mechanism: int8(c.Mechanism), Iterations: c.Iterations})
}

func describeAllUsers(img *image.Image) []describedUser {
	all := []describedUser{}
	for c := range img.Credentials() {
		if len(all) == 0 || all[len(all)-1].User != c.User {
			all = append(all, newDescribedUser(c.User))
		}
		addCredential(&all[len(all)-1], c)
	}
	return all
}

func describeUser(img *image.Image, name string, twice bool) describedUser {
	u := newDescribedUser(name)
	if twice {
		u.ErrorCode = int16(message.DuplicateResource)
		u.ErrorMessage = stringOrNil("Cannot describe SCRAM credentials for the same user twice in a single request: " + name)
		return u
	}
	for _, mechanism := range []message.SCRAMMechanism{message.SCRAMSHA256, message.SCRAMSHA512} {
		if c := img.Credential(name, mechanism); c != nil {
			addCredential(&u, c)
		}
	}
	if len(u.CredentialInfos) == 0 {
		u.ErrorCode = int16(message.ResourceNotFound)
		u.ErrorMessage = stringOrNil("Attempt to describe a user credential that does not exist: " + name)
		if img.WasDeleted(name) {
			*u.ErrorMessage += message.DeletedUserNote
		}
	}
	return u
}

func onAlterUserSCRAM(c stage.Context, r *Request, q *kmsg.AlterUserSCRAMCredentialsRequest) {
	ask := &message.AlterSCRAMCredentials{By: r.loginForController(c)}
	var users []string
	for _, u := range q.Deletions {
		users = append(users, u.Name)
		ask.Deletions = append(ask.Deletions, message.SCRAMUser{User: u.Name, Mechanism: message.SCRAMMechanism(u.Mechanism)})
	}
	for _, u := range q.Upsertions {
		users = append(users, u.Name)
		credential := message.SCRAMCredential{User: u.Name, Mechanism: message.SCRAMMechanism(u.Mechanism), Iterations: u.Iterations, Salt: string(u.Salt)}
		auth.SetKeys(&credential, u.SaltedPassword)
		ask.Upsertions = append(ask.Upsertions, credential)
	}
	respond := func(c stage.Context, results *message.Results, p message.Problem) {
		resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
		resp.Results = []kmsg.AlterUserSCRAMCredentialsResponseResult{}
		answered := map[string]bool{}
		all := problems(results, p, len(users))
		r.followOwnPassword(ask, all)
		for i, p := range all {
			isDeleted := (p.Code == message.OK || p.Code == message.ResourceNotFound) && i < len(ask.Deletions)
			if isDeleted && r.keepsConfiguredPassword(users[i]) {
				p.Message = message.ConfiguredPasswordStays
			}
			if !answered[users[i]] { // all alterations of a user get the same error
				answered[users[i]] = true
				resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: users[i], ErrorCode: int16(p.Code), ErrorMessage: stringOrNil(p.Message)})
			}
		}
		r.awaitImage(c, func(img *image.Image) bool { return haveCredentials(img, ask, all) }, func(c stage.Context) { r.Respond(c, resp) })
	}
	if refused := r.checkAltersPasswords(c); refused.Code != message.OK {
		respond(c, nil, refused)
		return
	}
	for _, user := range users {
		if refused := r.checkActsFor(userType+":"+user, access.OnCluster(kmsg.ACLOperationAlter)); refused != message.OK {
			respond(c, nil, message.Problem{Code: refused, Message: user + " is in super.users: only a super user may set or delete its password."})
			return
		}
	}
	passed := *ask
	upsertions, s := screen(ask.Upsertions, newRulesOf(r, &q.UnknownTags).checkUser)
	passed.Upsertions = upsertions
	append(make(screened, len(ask.Deletions)), s...).ask(c, r, &passed, respond)
}

// haveCredentials reports whether an image has the changes that were accepted. all has a problem
// for each of them.
func haveCredentials(img *image.Image, m *message.AlterSCRAMCredentials, all []message.Problem) bool {
	for i, u := range m.Deletions {
		if all[i].Code == message.OK && (img.Credential(u.User, u.Mechanism) != nil || onlyTokensLeft(img, u.User)) {
			return false
		}
	}
	for i, u := range m.Upsertions {
		if all[len(m.Deletions)+i].Code != message.OK {
			continue
		}
		if c := img.Credential(u.User, u.Mechanism); c == nil || *c != u {
			return false
		}
	}
	return true
}

// onlyTokensLeft reports whether a name has delegation tokens and no password.
func onlyTokensLeft(img *image.Image, user string) bool {
	if img.Credential(user, message.SCRAMSHA256) != nil || img.Credential(user, message.SCRAMSHA512) != nil {
		return false
	}
	principal := userType + ":" + user
	for t := range img.DelegationTokens() {
		if t.Owner == principal || t.Requester == principal {
			return true
		}
	}
	return false
}
