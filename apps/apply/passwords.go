package apply

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
)

// loginsMax is how many passwords are compared at once.
const loginsMax = 4

func (r *reader) readPasswords(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(loginsMax)
	all := make([]plan.Password, len(r.files.Users))
	offered := sync.OnceValues(func() ([]string, error) { return security.Mechanisms(ctx, r.Kafka) })
	var missing manifest.Problems
	for i, u := range r.files.Users {
		var err error
		all[i], err = r.passwordOf(u)
		if err != nil {
			at := u.Place
			if u.Password != nil {
				at = u.Password.Place
			}
			missing = append(missing, problem(at, "user %s: %v", u.Name, err))
			all[i] = plan.Password{Value: "missing"} // the plan then reports no second problem
		} else if all[i].Value != "" {
			group.Go(func() error { return r.comparePassword(ctx, u.Name, &all[i], offered) })
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	r.problems = append(r.problems, missing...)
	r.state.Passwords = map[string]plan.Password{}
	for i, u := range r.files.Users {
		r.state.Passwords[u.Name] = all[i]
	}
	return nil
}

// passwordOf falls back on the folder of secrets, where Strimzi's operator would put a password.
func (r *reader) passwordOf(u manifest.User) (p plan.Password, err error) {
	source := u.Password
	if source == nil {
		if u.External || r.SecretsDir == "" || strings.ContainsAny(u.Name, `/\`) || !filepath.IsLocal(u.Name) {
			return p, nil
		}
		p.File = filepath.Join(r.SecretsDir, u.Name, "password")
		source = &manifest.Secret{File: p.File}
	}
	p.Value, err = source.Resolve(r.HasLiteralSecrets)
	if u.Password == nil && errors.Is(err, manifest.ErrNoSecret) {
		return p, nil
	}
	return p, err
}

// comparePassword tries each mechanism that the listener has, since an interrupted run can have set
// only one.
func (r *reader) comparePassword(ctx context.Context, user string, p *plan.Password,
	offered func() ([]string, error)) error {
	for _, mechanism := range r.state.Users[user] {
		all, err := offered()
		if err != nil {
			return err
		}
		if !slices.Contains(all, mechanism) {
			continue
		}
		if same, err := security.HasPassword(ctx, r.Kafka, user, mechanism, p.Value); !same {
			p.Stored = plan.Different
			return err
		}
		p.Stored = plan.Same
	}
	return nil
}

// generatePasswords stores each in its file before the first change. So a folder that cannot be
// written stops nothing midway, and no user gets a password that nobody knows.
func generatePasswords(changes []*plan.Change) error {
	for _, c := range changes {
		if step, isPassword := c.Step.(plan.NewPassword); isPassword && step.Value == "" {
			step.Value = rand.Text()
			if err := writeSecret(step.File, step.Value); err != nil {
				return problemsOf(c, err)
			}
			c.Step = step
		}
	}
	return nil
}

func writeSecret(path, value string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".new-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = file.WriteString(value)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}
