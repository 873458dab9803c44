package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/sdk/saslprep"
)

func newUser() *cobra.Command {
	return commandGroup("user", "Add, list and delete users, and change their passwords", `  troupe user add anna
  troupe user list
  troupe user password anna --new-password-file anna.txt
  troupe user delete anna`,
		newUserAdd(), newUserList(), newUserPassword(), newUserDelete())
}

// userRow is a user in a list.
type userRow struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

// scramMechanisms are the mechanisms that a user can log in with. Both take the same password.
var scramMechanisms = []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512}

// iterations is how often a password is hashed. Each login costs a client this work.
const iterations = 8192

func newUserRow(name string, credentials []kadm.CredInfo) userRow {
	r := userRow{Name: name, Mechanisms: []string{}}
	for _, c := range credentials {
		r.Mechanisms = append(r.Mechanisms, mechanismName(c.Mechanism))
	}
	slices.Sort(r.Mechanisms)
	return r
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

func newUserList() *cobra.Command {
	var b clusterAddress
	var p printer
	c := &cobra.Command{
		Use: "list", Short: "List users with the SASL mechanisms that they can log in with", Args: cobra.NoArgs,
		Example: `  troupe user list
  troupe user list --json`,
		RunE: func(c *cobra.Command, _ []string) error {
			return b.withAdmin(c.Context(), func(a *kadm.Client) error {
				described, err := a.DescribeUserSCRAMs(c.Context())
				if err != nil {
					return err
				}
				rows := []userRow{}
				for _, u := range described {
					rows = append(rows, newUserRow(u.User, u.CredInfos))
				}
				slices.SortFunc(rows, func(a, b userRow) int { return cmp.Compare(a.Name, b.Name) })
				return p.print(c.OutOrStdout(), rows, "NAME MECHANISMS", func(row func(...any)) {
					for _, r := range rows {
						row(r.Name, strings.Join(r.Mechanisms, ","))
					}
				})
			})
		},
	}
	b.flag(c)
	p.flag(c)
	return c
}

func newUserAdd() *cobra.Command {
	return newPasswordCommand("add NAME", "Add a user", "added the user %s\n", `  troupe user add anna
  troupe user add 'Jörg Müller' --new-password-file joerg.txt
  troupe user add anna < anna.txt`, func(ctx context.Context, a *kadm.Client, name string) (string, error) {
		found, err := findUser(ctx, a, name)
		if err == nil && found.Name != "" {
			err = fmt.Errorf("the user %s exists already: change the password with 'troupe user password'", found.Name)
		}
		if err != nil {
			return "", err
		}
		return name, checkTyped("name", name)
	})
}

func newUserPassword() *cobra.Command {
	return newPasswordCommand("password NAME", "Change the password of a user", "changed the password of %s\n", `  troupe user password anna
  troupe user password anna --new-password-file anna.txt`, func(ctx context.Context, a *kadm.Client, name string) (string, error) {
		found, err := findUser(ctx, a, name)
		if err == nil && found.Name == "" {
			err = errNoUser(name)
		}
		return found.Name, err
	})
}

func errNoUser(name string) error {
	return fmt.Errorf("there is no user %s: see 'troupe user list'", name)
}

// newPasswordCommand returns a command that sets a password. check returns the user's name as the
// cluster stores it.
func newPasswordCommand(use, short, done, example string, check func(ctx context.Context, a *kadm.Client, name string) (string, error)) *cobra.Command {
	var b clusterAddress
	var p printer
	source := passwordSource{flag: "--new-password-file", variable: "TROUPE_NEW_PASSWORD", stdin: true}
	c := &cobra.Command{
		Use: use, Short: short, Args: cobra.ExactArgs(1), Example: example,
		Long: short + `. The user can log in with SCRAM-SHA-256 and SCRAM-SHA-512.

The password is the only line of the file --new-password-file, or the value of $TROUPE_NEW_PASSWORD. Without them the command
asks at the terminal, or reads the standard input. The cluster stores only what it needs to check the password.`,
		RunE: func(c *cobra.Command, args []string) error {
			return b.withAdmin(c.Context(), func(a *kadm.Client) error {
				name, err := check(c.Context(), a, args[0])
				if err != nil {
					return err
				}
				password, err := source.read(c, "new password of "+name, true)
				if err != nil {
					return err
				}
				if err := checkNewPassword(password); err != nil {
					return err
				}
				if err := setPassword(c.Context(), a, name, password); err != nil {
					return err
				}
				p.printf(c.OutOrStdout(), done, name)
				return p.printJSON(c.OutOrStdout(), userRow{name, []string{mechanismName(kadm.ScramSha256), mechanismName(kadm.ScramSha512)}})
			})
		},
	}
	b.flag(c)
	p.flag(c)
	c.Flags().StringVar(&source.file, "new-password-file", "", "the `file` with the user's new password; - is the standard input")
	return c
}

// findUser returns a user with the name as typed or in its normal form. The zero row stands for
// none.
func findUser(ctx context.Context, a *kadm.Client, name string) (userRow, error) {
	names := []string{name}
	if normal, _ := saslprep.Normalize(name); normal != name {
		names = append(names, normal)
	}
	described, err := a.DescribeUserSCRAMs(ctx, names...)
	if err != nil {
		return userRow{}, err
	}
	for _, name := range names {
		u := described[name]
		if u.Err == nil && len(u.CredInfos) > 0 {
			return newUserRow(name, u.CredInfos), nil
		}
		if u.Err != nil && !errors.Is(u.Err, kerr.ResourceNotFound) {
			return userRow{}, withBrokerMessage(u.Err, u.ErrMessage)
		}
	}
	return userRow{}, nil
}

// setPassword sets a user's password for all mechanisms. Kafka accepts one change of a user in a
// request.
func setPassword(ctx context.Context, a *kadm.Client, name, password string) error {
	for _, m := range scramMechanisms {
		change := kadm.UpsertSCRAM{User: name, Mechanism: m, Iterations: iterations, Password: password}
		if err := alterUser(ctx, a, name, nil, []kadm.UpsertSCRAM{change}); err != nil {
			return fmt.Errorf("set the password for %s: %w", mechanismName(m), err)
		}
	}
	return nil
}

func alterUser(ctx context.Context, a *kadm.Client, name string, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	altered, err := a.AlterUserSCRAMs(ctx, remove, set)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) { // kadm leaves out the broker's message
		return fmt.Errorf("%w It takes ALTER on the cluster, and a super user if %s is in super.users", err, name)
	}
	if err != nil {
		return err
	}
	result, ok := altered[name]
	if !ok {
		return errors.New("the broker has not answered for the user")
	}
	return withBrokerMessage(result.Err, result.ErrMessage)
}

func newUserDelete() *cobra.Command {
	var b clusterAddress
	c := &cobra.Command{
		Use: "delete NAME...", Short: "Delete users", Args: cobra.MinimumNArgs(1),
		Long: `Delete users. They cannot log in any more, and their delegation tokens end. Their rules of access control stay.

For a name without a password in the cluster, such as that of a certificate, the command ends the delegation tokens.`,
		Example: `  troupe user delete anna
  troupe user delete anna 'Jörg Müller'`,
		RunE: func(c *cobra.Command, names []string) error {
			return b.withAdmin(c.Context(), func(a *kadm.Client) error {
				return reportEach(c, names, func(name string) error { return deleteUser(c.Context(), a, name) })
			})
		},
	}
	b.flag(c)
	return c
}

func deleteUser(ctx context.Context, a *kadm.Client, name string) error {
	found, err := findUser(ctx, a, name)
	if err != nil {
		return err
	}
	if found.Name == "" {
		return endTokens(ctx, a, name)
	}
	for _, m := range scramMechanisms {
		if slices.Contains(found.Mechanisms, mechanismName(m)) {
			if err := alterUser(ctx, a, found.Name, []kadm.DeleteSCRAM{{User: found.Name, Mechanism: m}}, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// endTokens ends the delegation tokens of a name without a password. The controller does that when
// it is asked to delete one.
func endTokens(ctx context.Context, a *kadm.Client, name string) error {
	err := alterUser(ctx, a, name, []kadm.DeleteSCRAM{{User: name, Mechanism: kadm.ScramSha512}}, nil)
	if errors.Is(err, kerr.ResourceNotFound) || errors.Is(err, kerr.UnacceptableCredential) {
		return errNoUser(name)
	}
	return err
}
