package metadata

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// TestDelegationTokensAreStored creates, renews and removes tokens. Expired ones disappear.
func TestDelegationTokensAreStored(t *testing.T) {
	s := newSecurityTest(t)
	token := message.DelegationToken{ID: "a", Owner: "User:alice", Requester: "User:alice", Expires: 10, MaxExpires: 20}
	expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: token}), message.DelegationTokenNotFound)
	expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: token, Create: true}), message.OK)
	token.Expires = 15
	expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: token, Now: 9}), message.OK)
	if got := s.img.DelegationToken("a"); got == nil || got.Expires != 15 {
		t.Fatalf("the token is %+v", got)
	}
	other := message.DelegationToken{ID: "b", Owner: "User:bob", Requester: "User:bob", Expires: 30, MaxExpires: 30}
	expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: other, Create: true, Now: 16}), message.OK)
	if s.img.DelegationToken("a") != nil || s.img.DelegationTokenCount() != 1 {
		t.Error("an expired token is still there")
	}
	expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: other, Remove: true}), message.OK)
	if s.img.DelegationTokenCount() != 0 {
		t.Error("the token was not removed")
	}
}

// TestDeletedUsersHaveNoTokens checks that tokens end with the last credential of a user who owns
// them or has their secrets.
func TestDeletedUsersHaveNoTokens(t *testing.T) {
	s := newSecurityTest(t)
	for _, c := range []message.SCRAMCredential{{User: "alice", Mechanism: 1}, {User: "alice", Mechanism: 2}, {User: "bob", Mechanism: 1}} {
		c.Iterations = 4096
		c.StoredKey = "s"
		c.ServerKey = "k"
		expectCodes(t, ask[*message.Results](s, &message.AlterSCRAMCredentials{Upsertions: []message.SCRAMCredential{c}}), message.OK)
	}
	for id, of := range map[string][2]string{"own": {"User:alice", "User:alice"}, "for bob": {"User:bob", "User:alice"}, "bob's": {"User:bob", "User:bob"}} {
		token := message.DelegationToken{ID: id, Owner: of[0], Requester: of[1], Expires: 10, MaxExpires: 20}
		expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: token, Create: true}), message.OK)
	}
	deleteFrom := func(mechanism message.SCRAMMechanism, left int) {
		t.Helper()
		expectCodes(t, ask[*message.Results](s, &message.AlterSCRAMCredentials{Deletions: []message.SCRAMUser{{User: "alice", Mechanism: mechanism}}}), message.OK)
		if n := s.img.DelegationTokenCount(); n != left {
			t.Errorf("%d tokens are left, want %d", n, left)
		}
	}
	deleteFrom(1, 3)
	deleteFrom(2, 1)
	if s.img.DelegationToken("bob's") == nil {
		t.Error("bob has lost his token")
	}
}

// TestRevokedLoginsChangeNothing checks requests that a broker has passed on before it knew of a
// revocation.
func TestRevokedLoginsChangeNothing(t *testing.T) {
	s := newSecurityTest(t)
	c := message.SCRAMCredential{User: "alice", Mechanism: 1, Iterations: 4096, StoredKey: "new", ServerKey: "k"}
	all := []message.SCRAMCredential{c}
	expectCodes(t, ask[*message.Results](s, &message.AlterSCRAMCredentials{Upsertions: all}), message.OK)
	token := message.DelegationToken{ID: "a", Owner: "User:bob", Requester: "User:alice", Expires: 10, MaxExpires: 20}
	valid := &message.Login{SCRAMUser: c.Key(), StoredKey: "new"}
	expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: token, Create: true, By: valid}), message.OK)
	for _, by := range []*message.Login{
		{SCRAMUser: c.Key(), StoredKey: "old"},
		{SCRAMUser: c.Key()},
		{SCRAMUser: message.SCRAMUser{User: "gone", Mechanism: 1}, StoredKey: "old"},
		{Token: "ended"},
		{Token: "a", Now: 10},
	} {
		expectCodes(t, ask[*message.Results](s, &message.AlterDelegationToken{Token: token, By: by}), message.DelegationTokenRequestNotAllowed)
		expectCodes(t, ask[*message.Results](s, &message.AlterSCRAMCredentials{Upsertions: all, By: by}), message.ClusterAuthorizationFailed)
	}
	deleteBob := &message.AlterSCRAMCredentials{Deletions: []message.SCRAMUser{{User: "bob", Mechanism: 1}}}
	expectCodes(t, ask[*message.Results](s, deleteBob), message.OK)
	if s.img.DelegationTokenCount() != 0 {
		t.Error("a name without a password keeps its token")
	}
	expectCodes(t, ask[*message.Results](s, deleteBob), message.ResourceNotFound)
}

func TestAChangedPasswordEndsTokens(t *testing.T) {
	s := newSecurityTest(t)
	for _, step := range []struct {
		mechanism message.SCRAMMechanism
		key       string
		ends      bool
	}{{1, "first", true}, {2, "second mechanism", false}, {1, "first", false}, {1, "changed", true}} {
		for id, of := range map[string][2]string{"own": {"User:ann", "User:bob"}, "made": {"User:bob", "User:ann"},
			"other": {"User:bob", "User:bob"}} {
			token := message.DelegationToken{ID: id, Owner: of[0], Requester: of[1], Expires: 10, MaxExpires: 20}
			create := &message.AlterDelegationToken{Token: token, Create: s.img.DelegationToken(id) == nil}
			expectCodes(t, ask[*message.Results](s, create), message.OK)
		}
		set := []message.SCRAMCredential{{User: "ann", Mechanism: step.mechanism, Iterations: 4096,
			StoredKey: step.key, ServerKey: "k"}}
		expectCodes(t, ask[*message.Results](s, &message.AlterSCRAMCredentials{Upsertions: set}), message.OK)
		want := 3
		if step.ends {
			want = 1
		}
		if n := s.img.DelegationTokenCount(); n != want || s.img.DelegationToken("other") == nil {
			t.Errorf("%+v leaves %d tokens", step, n)
		}
	}
}
