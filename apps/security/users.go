// Package security reads and changes users, access rules and quotas, for the commands and the
// console. It decides on access with the broker's own code.
//
// Empty passwords are always rejected. Names and passwords are compared byte for byte. Clients
// encode no-break spaces and combining accents differently, so troupe user rejects passwords that
// contain them.
//
// Deleting a user does not revoke a PLAIN password in the settings, so the command and the console
// warn of one. They also warn before the first ACL closes an open resource. The commands warn on
// standard error and continue, at a terminal after eight seconds in which the user can cancel.
package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/saslprep"
)

// User is a user whose password the cluster stores.
type User struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

// iterations is how often a password is hashed. Each login costs a client this work.
const iterations = 8192

func newUser(name string, has []kadm.ScramMechanism) User {
	u := User{Name: name, Mechanisms: []string{}}
	for _, m := range has {
		u.Mechanisms = append(u.Mechanisms, mechanismName(m))
	}
	slices.Sort(u.Mechanisms)
	return u
}

func mechanismName(m kadm.ScramMechanism) string {
	switch m {
	case kadm.ScramSha256:
		return "SCRAM-SHA-256"
	case kadm.ScramSha512:
		return "SCRAM-SHA-512"
	}
	return fmt.Sprintf("mechanism %d", m)
}

// ListUsers returns the users with some names, or else all, sorted by name.
func ListUsers(ctx context.Context, client *kgo.Client, names ...string) ([]User, error) {
	q := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range names {
		q.Users = append(q.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	answer, err := q.RequestWith(ctx, anynode.Of(client))
	if err != nil {
		return nil, err
	}
	users := []User{}
	for _, u := range answer.Results {
		if u.ErrorCode != 0 && u.ErrorCode != kerr.ResourceNotFound.Code {
			return nil, responseError(u.ErrorCode, u.ErrorMessage)
		}
		var has []kadm.ScramMechanism
		for _, c := range u.CredentialInfos {
			has = append(has, kadm.ScramMechanism(c.Mechanism))
		}
		if len(has) > 0 {
			users = append(users, newUser(u.User, has))
		}
	}
	slices.SortFunc(users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	return users, responseError(answer.ErrorCode, answer.ErrorMessage)
}

// FindUser returns the user with a name as typed or else in its normal form. The zero value stands
// for none.
func FindUser(ctx context.Context, client *kgo.Client, name string) (User, error) {
	normal, _ := saslprep.Normalize(name)
	users, err := ListUsers(ctx, client, slices.Compact([]string{name, normal})...)
	if len(users) == 0 {
		return User{}, err
	}
	return users[max(0, slices.IndexFunc(users, func(u User) bool { return u.Name == name }))], err
}

// ErrNoUser returns the error for a name that no user has.
func ErrNoUser(name string) error {
	return fmt.Errorf("there is no user %s: see 'troupe user list'. "+
		"Logins by certificate or token are not listed, and end with 'troupe user block'", name)
}

// mechanisms returns those of a password, that of the client's own login last. Kafka accepts one
// change of a user in a request, and a change of the own login revokes it.
func mechanisms(client *kgo.Client) []kadm.ScramMechanism {
	own, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
	if len(own) > 0 && own[0].Name() == mechanismName(kadm.ScramSha256) {
		return []kadm.ScramMechanism{kadm.ScramSha512, kadm.ScramSha256}
	}
	return []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512}
}

// SetPassword sets the password of a user, who has no mechanisms if new. It returns the user with
// the mechanisms that have the password, also after an error. only may name some mechanisms.
func SetPassword(ctx context.Context, client *kgo.Client, u User, password string, only ...string) (User, error) {
	order := mechanisms(client)
	if !slices.Contains(u.Mechanisms, mechanismName(order[1])) {
		// The user's own login cannot have this mechanism, unless it is the first administrator's from
		// the settings. That ends with the first stored password, which must let the client in again.
		slices.Reverse(order)
	}
	order = slices.DeleteFunc(order, func(m kadm.ScramMechanism) bool {
		return len(only) > 0 && !slices.Contains(only, mechanismName(m))
	})
	for i, m := range order {
		change := kadm.UpsertSCRAM{User: u.Name, Mechanism: m, Iterations: iterations, Password: password}
		if _, err := alterUser(ctx, client, u.Name, nil, []kadm.UpsertSCRAM{change}); err != nil {
			return newUser(u.Name, order[:i]), fmt.Errorf("set the password for %s: %w", mechanismName(m), err)
		}
	}
	return newUser(u.Name, order), nil
}

// alterUser also returns a warning if a deleted user can still log in.
func alterUser(ctx context.Context, client *kgo.Client, name string, remove []kadm.DeleteSCRAM,
	set []kadm.UpsertSCRAM,
) (warning string, err error) {
	altered, err := kadm.NewClient(client).AlterUserSCRAMs(ctx, remove, set)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) { // kadm leaves out the broker's message
		return "", fmt.Errorf("%w It takes ALTER on the cluster, and a super user if %s is in super.users", err, name)
	}
	if err != nil {
		return "", err
	}
	result, ok := altered[name]
	if !ok {
		return "", errors.New("the broker has not answered for the user")
	}
	if result.ErrMessage == message.ConfiguredPasswordStays {
		return result.ErrMessage, result.Err
	}
	return "", fault.WithBrokerMessage(result.Err, result.ErrMessage)
}

// DeleteUser deletes the passwords of a user, and ends the delegation tokens of the name.
func DeleteUser(ctx context.Context, client *kgo.Client, name string) error {
	_, err := DeleteUserWithWarning(ctx, client, name)
	return err
}

// DeleteUserWithWarning is DeleteUser. It also returns a sentence if the user can still log in.
func DeleteUserWithWarning(ctx context.Context, client *kgo.Client, name string) (warning string, err error) {
	found, err := FindUser(ctx, client, name)
	if err != nil {
		return "", err
	}
	if found.Name == "" {
		return endTokens(ctx, client, name)
	}
	for _, m := range mechanisms(client) {
		if err == nil && slices.Contains(found.Mechanisms, mechanismName(m)) {
			warning, err = alterUser(ctx, client, found.Name, []kadm.DeleteSCRAM{{User: found.Name, Mechanism: m}}, nil)
		}
	}
	return warning, err
}

// endTokens ends the delegation tokens of a name without a password. The controller does that when
// it is asked to delete one.
func endTokens(ctx context.Context, client *kgo.Client, name string) (warning string, err error) {
	warning, err = alterUser(ctx, client, name, []kadm.DeleteSCRAM{{User: name, Mechanism: kadm.ScramSha512}}, nil)
	if errors.Is(err, kerr.ResourceNotFound) || errors.Is(err, kerr.UnacceptableCredential) {
		err = ErrNoUser(name)
	}
	return warning, err
}

// Principal returns Kafka's form of a user's name.
func Principal(user string) string {
	if strings.HasPrefix(user, "User:") {
		return user
	}
	return "User:" + user
}

// responseError returns the error in a response with its remedy; nil if there is none.
func responseError(code int16, message *string) error {
	err := fault.OfResponse(code, message)
	switch kerr.ErrorForCode(code) {
	case kerr.SecurityDisabled:
		return fmt.Errorf("%w: start the brokers with authorizer.class.name=acl", err)
	case kerr.ClusterAuthorizationFailed:
		return fmt.Errorf("%w: log in as a user in super.users, or as one who may alter the cluster", err)
	}
	return err
}
