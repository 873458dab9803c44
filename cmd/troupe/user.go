package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/security"
)

func newUser() *cobra.Command {
	return commandGroup("user", "Add, list, block and delete users, and change passwords", `  troupe user add anna
  troupe user list
  troupe user password anna --new-password-file anna.txt
  troupe user delete anna`,
		newUserAdd(), newUserList(), newUserPassword(), newUserDelete(),
		newUserBlock(), newUserUnblock(), newUserBlocks())
}

func newUserList() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "list", Short: "List users with the SASL mechanisms that they can log in with", Args: cobra.NoArgs,
		Example: `  troupe user list
  troupe user list --json`,
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, _ []string) error {
			rows, err := security.ListUsers(c.Context(), client)
			if err != nil {
				return err
			}
			return b.print(c.OutOrStdout(), rows, "NAME MECHANISMS", func(row func(...any)) {
				for _, r := range rows {
					row(r.Name, strings.Join(r.Mechanisms, ","))
				}
			})
		}),
	})
}

func newUserAdd() *cobra.Command {
	return newPasswordCommand("add NAME", "Add a user", "added the user %s\n", `  troupe user add anna
  troupe user add 'Jörg Müller' --new-password-file joerg.txt
  troupe user add anna < anna.txt`, func(name string, found security.User) error {
		if found.Name != "" {
			return fmt.Errorf("the user %s exists already: change the password with 'troupe user password'", found.Name)
		}
		return asUsage(security.CheckTyped("name", name))
	})
}

func newUserPassword() *cobra.Command {
	return newPasswordCommand("password NAME", "Change the password of a user", "changed the password of %s\n", `  troupe user password anna
  troupe user password anna --new-password-file anna.txt`, func(name string, found security.User) error {
		if found.Name == "" {
			return security.ErrNoUser(name)
		}
		return nil
	})
}

// newPasswordCommand returns a command that sets a password. check gets the name as typed, and the
// user who has it.
func newPasswordCommand(use, short, done, example string, check func(name string, found security.User) error) *cobra.Command {
	var b clientFlags
	var isLiteral bool
	source := passwordSource{flag: "--new-password-file", variable: "TROUPE_NEW_PASSWORD", stdin: true}
	c := b.attach(&cobra.Command{
		Use: use, Short: short, Args: cobra.ExactArgs(1), Example: example,
		Long: short + `. The user can log in with SCRAM-SHA-256 and SCRAM-SHA-512.

The password is the only line of the file --new-password-file, or the value of $TROUPE_NEW_PASSWORD. Without them the command
asks at the terminal, or reads the standard input. The cluster stores only what it needs to check the password.`,
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, args []string) error {
			user, err := security.FindUser(c.Context(), client, args[0])
			if err := cmp.Or(err, check(args[0], user)); err != nil {
				return err
			}
			user.Name = cmp.Or(user.Name, args[0])
			password, err := source.read(c, "new password of "+user.Name, true)
			if err != nil {
				return err
			}
			if err := security.CheckNewPassword(password); err != nil {
				return usageError{err}
			}
			if err := security.CheckRendered(password); err != nil && !isLiteral {
				return usagef("the password %v. If it is the real password, add --literal", err)
			}
			user, err = security.SetPassword(c.Context(), client, user, password)
			if err != nil {
				return err
			}
			b.printf(c.OutOrStdout(), done, user.Name)
			return b.printJSON(c.OutOrStdout(), user)
		}),
	})
	c.Flags().StringVar(&source.file, "new-password-file", "", "the `file` with the user's new password; - is the standard input")
	c.Flags().BoolVar(&isLiteral, "literal", false, "accept a password that looks like a placeholder or ciphertext")
	return c
}

func newUserDelete() *cobra.Command {
	var b clusterAddress
	var keepsACLs bool
	c := &cobra.Command{
		Use: "delete NAME...", Short: "Delete users", Args: cobra.MinimumNArgs(1),
		Long: `Delete users. They cannot log in any more, and their delegation tokens are revoked.
Their open Kafka connections end, unless deleted.user.disconnect.enable is false.

The ACLs that allow them something are removed, so that a later user of that name does not inherit them.
One that is the last ACL of a resource becomes a deny, if the resource would otherwise be open to everyone.

For a name without a password in the cluster, such as that of a certificate, the command revokes the delegation tokens.`,
		Example: `  troupe user delete anna
  troupe user delete anna 'Jörg Müller'`,
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, names []string) error {
			remove := security.DeleteUserAndRights
			if keepsACLs {
				remove = security.DeleteUserWithWarning
			}
			return reportEach(c, names, func(name string) error {
				warning, err := remove(c.Context(), client, name)
				if warning != "" {
					printEscaped(c.ErrOrStderr(), "warning: %s: %s\n", name, warning)
				}
				return err
			})
		}),
	}
	b.flag(c)
	c.Flags().BoolVar(&keepsACLs, "keep-acls", false, "keep the ACLs, for a user who moves to a certificate or OAuth")
	return c
}
