package metadata

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// deletedNamesMax is how many names of deleted users the metadata keeps, besides super users.
const deletedNamesMax = 10_000

// applyCredential sets or removes a credential, and keeps the epoch of a user who is created or
// deleted by that. A connection may never see the image between a deletion and a creation.
//
// A first password may replace one in a node's settings, so it ends delegation tokens as a changed
// one does. A password for a second mechanism replaces nothing.
func (t *task) applyCredential(r *message.SCRAMRecord) {
	before, old := t.image().User(r.User), t.image().Credential(r.User, r.Mechanism)
	t.apply(r)
	isReplaced := !r.Gone && (!before.Exists || (old != nil && old.StoredKey != r.StoredKey))
	if isReplaced && t.layers().Bool(setting.ChangedPasswordDisconnect) {
		t.removeTokens(isTokenOf(r.User))
	}
	if t.image().User(r.User).Exists == before.Exists {
		return
	}
	if r.Gone {
		t.apply(userRecord(r.User, message.UserEpoch, nil),
			userRecord("", message.UserEpoch, new(strconv.FormatInt(t.index, 10))))
		t.markDeleted(r.User)
	} else if epoch := t.image().User("").Epoch; epoch != "" {
		t.apply(userRecord(r.User, message.UserEpoch, &epoch))
	}
}

// markDeleted keeps a deleted user's initial password from counting again. The controller does not
// know which names the nodes have in their settings.
func (t *task) markDeleted(user string) {
	count, _ := strconv.Atoi(t.image().Config(message.ResourceUser, "")[message.UserDeleted])
	isSuper := slices.Contains(setting.SuperUsers(t.layers().Text("super.users")), "User:"+user)
	if !t.image().WasDeleted(user) && (count < deletedNamesMax || isSuper) {
		t.apply(userRecord(user, message.UserDeleted, new("true")),
			userRecord("", message.UserDeleted, new(strconv.Itoa(count+1))))
	}
}

// markUsersDeleted leaves out a name that no user can have.
func markUsersDeleted(t *task, m *message.MarkUsersDeleted) *message.Results {
	for _, name := range m.Names {
		if checkSCRAMUser(message.SCRAMUser{User: name, Mechanism: message.SCRAMSHA512}, 1).Code == message.OK {
			t.markDeleted(name)
		}
	}
	return &message.Results{Problems: make([]message.Problem, 1)}
}

func userRecord(user, key string, value *string) *message.ConfigRecord {
	of := message.Resource{Kind: message.ResourceUser, Name: user}
	return &message.ConfigRecord{Resource: of, Key: key, Value: value}
}
