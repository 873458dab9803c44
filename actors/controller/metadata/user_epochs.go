package metadata

import (
	"strconv"

	"github.com/troupe-broker/troupe/actors/message"
)

// applyCredential sets or removes a credential, and keeps the epoch of a user who is created or
// deleted by that. A connection may never see the image between a deletion and a creation.
func (t *task) applyCredential(r *message.SCRAMRecord) {
	before := t.image().User(r.User)
	t.apply(r)
	if t.image().User(r.User).Exists == before.Exists {
		return
	}
	if r.Gone {
		t.apply(userEpochRecord(r.User, nil), userEpochRecord("", new(strconv.FormatInt(t.index, 10))))
	} else if epoch := t.image().User("").Epoch; epoch != "" {
		t.apply(userEpochRecord(r.User, &epoch))
	}
}

func userEpochRecord(user string, epoch *string) *message.ConfigRecord {
	of := message.Resource{Kind: message.ResourceUser, Name: user}
	return &message.ConfigRecord{Resource: of, Key: message.UserEpoch, Value: epoch}
}
