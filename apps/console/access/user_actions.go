package access

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
)

func passwordFields() []web.Field {
	return []web.Field{{Name: "password", Label: "New password", Kind: web.Password, Required: true, Short: true},
		{Name: "again", Label: "Repeat the password", Kind: web.Password, Required: true, Short: true}}
}

func addUserForm(*web.Request) (*web.Page, error) {
	return formPage("Add a user", "The user can log in with SCRAM-SHA-256 and SCRAM-SHA-512.", "users",
		append([]web.Field{{Name: "user", Label: "Name", Required: true, Example: "anna"}}, passwordFields()...)...), nil
}

func planAddUser(r *web.Request) (*web.Change, error) {
	name := r.Typed("user")
	if err := security.CheckTyped("name", name); err != nil {
		return nil, invalid(err)
	}
	if name == "*" || name == "User:*" {
		return nil, web.Invalid("In ACLs, * matches everybody, so it cannot name one user. Choose another name.")
	}
	if err := checkFree(r, name); err != nil {
		return nil, err
	}
	change, err := passwordChange(r, "user add", security.User{Name: name}, "The user "+name+" is added.")
	if err != nil {
		return nil, err
	}
	change.Question = "Add user " + name + "?"
	change.Button = "Add user"
	change.Back = web.URL("users")
	filter := security.AnyRule()
	filter.Principal = new("User:" + name)
	rules, err := security.ListRules(r.Context(), r.User.Kafka, filter)
	if err != nil {
		change.Preview = append(change.Preview, rulesProblem(err))
	} else if len(rules) > 0 {
		change.Preview = append(change.Preview, rulesTable(r, rules, false).Titled("These ACLs already apply to this name"))
	}
	var words []string
	for _, rule := range rules {
		words = append(words, fmt.Sprint(rule))
	}
	slices.Sort(words)
	change.Basis = fmt.Sprint(words)
	return change, nil
}

// checkFree fails if a user has the name.
func checkFree(r *web.Request, name string) error {
	found, err := security.FindUser(r.Context(), r.User.Kafka, name)
	if err == nil && found.Name != "" {
		return web.Errorf(http.StatusConflict, "The user %s already exists. Change the password on the user's page.", found.Name)
	}
	return err
}

// storedUser returns the user with a name, who has a password in the cluster.
func storedUser(r *web.Request, name string) (security.User, error) {
	found, err := security.FindUser(r.Context(), r.User.Kafka, name)
	if err == nil && found.Name == "" {
		err = web.Errorf(http.StatusNotFound, "The user %s has no password in the cluster.", name)
	}
	return found, err
}

func passwordForm(r *web.Request) (*web.Page, error) {
	u, err := storedUser(r, r.Value("name"))
	return formPage("Change the password of "+u.Name, "", "users", passwordFields()...), err
}

func planPassword(r *web.Request) (*web.Change, error) {
	u, err := storedUser(r, r.Value("name"))
	if err != nil {
		return nil, err
	}
	change, err := passwordChange(r, "user password", u, "The password of "+u.Name+" is changed.")
	if err != nil {
		return nil, err
	}
	change.Question = "Change the password of " + u.Name + "?"
	change.Lead = "Clients with the old password cannot log in again. " + change.Lead
	change.Button = "Change password"
	change.Back = userURL(u.Name)
	return change, nil
}

// passwordChange returns the change that gives a user the form's password. The user is new if it
// has no mechanisms.
func passwordChange(r *web.Request, command string, u security.User, done string) (*web.Change, error) {
	password := r.HTTP.PostForm.Get("password")
	if err := security.CheckNewPassword(password); err != nil {
		return nil, invalid(err)
	}
	if err := security.CheckRendered(password); err != nil {
		return nil, web.Invalid("The password %v. If it is the real password, run 'troupe %s --literal'.", err, command)
	}
	if password != r.HTTP.PostForm.Get("again") {
		return nil, web.Invalid("The passwords do not match.")
	}
	isSelf, isNew := "User:"+u.Name == r.User.KafkaPrincipal, len(u.Mechanisms) == 0
	change := &web.Change{Lead: "In a terminal, the command asks for the password.",
		Commands: []text.Command{r.Command(command, []string{u.Name})}}
	if isSelf {
		warning := web.Notice{Tone: web.Warning, Title: "This is your own login",
			Text: "The change ends your session. Log in again with the new password."}
		if isNew {
			warning.Text += " A login from the node's settings ends before both mechanisms have the password, " +
				"so change it once more before you rely on either."
		}
		change.Preview = []web.Block{warning}
	}
	change.Do = func(r *web.Request) (web.Done, error) {
		var err error // the user may have been added or deleted since the question
		if isNew {
			err = checkFree(r, u.Name)
		} else {
			_, err = storedUser(r, u.Name)
		}
		if err != nil {
			return web.Done{}, err
		}
		set, err := security.SetPassword(r.Context(), r.User.Kafka, u, password)
		if err != nil && isSelf && isNew && len(set.Mechanisms) > 0 {
			// The first password has ended the login.
			return web.Done{Message: "The password is set for " + set.Mechanisms[0] + " only. Change it to set it for both mechanisms.",
				URL: userURL(u.Name)}, nil
		}
		return web.Done{Message: done, URL: userURL(u.Name)}, err
	}
	return change, nil
}

func planDeleteUser(r *web.Request) (*web.Change, error) {
	u, err := storedUser(r, r.Value("name"))
	if err != nil {
		return nil, err
	}
	change := &web.Change{Question: "Delete user " + u.Name + "?", Button: "Delete user", Destroys: true, Back: userURL(u.Name),
		Lead: "The user cannot log in any more, and loses all delegation tokens and the ACLs that allow something. " +
			"Denies and quotas remain.",
		Commands: []text.Command{r.Command("user delete", []string{u.Name})}, Basis: fmt.Sprint(u),
		Do: func(r *web.Request) (web.Done, error) {
			warning, err := security.DeleteUserAndRights(r.Context(), r.User.Kafka, u.Name)
			done := strings.TrimSpace("The user " + u.Name + " is deleted. " + warning)
			return web.Done{Message: done, URL: web.URL("users")}, err
		}}
	if "User:"+u.Name == r.User.KafkaPrincipal {
		change.Preview = []web.Block{web.Notice{Tone: web.Bad, Title: "This locks you out",
			Text: "You are logged in as this user. Only another administrator can add the user again."}}
	}
	return change, nil
}
