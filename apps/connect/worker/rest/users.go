package rest

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/internal/renewal"
)

// users is the content of a file of users.
type users struct {
	// passwords has one, or its bcrypt hash, for each name.
	passwords map[string]string
	// decoy is a hash of the file, with which an unknown name takes as long as a known one.
	decoy string
}

// watchUsers returns the file of users, which is read for each request.
func watchUsers(o Options, log *slog.Logger) *renewal.Files[users] {
	parse := parseSomeUsers
	if o.KafkaLogins {
		parse = parseUsers
	}
	return &renewal.Files[users]{Name: "--rest-users " + o.UsersFile, Read: renewal.Reader(os.ReadFile, o.UsersFile),
		Parse: func(contents [][]byte, _ time.Time) (*users, error) { return parse(contents) }, Log: log}
}

// parseUsers reads the file of Java's PropertyFileLoginModule, or one of htpasswd -B.
func parseUsers(contents [][]byte) (*users, error) {
	all, err := properties.Parse(contents[0])
	if err != nil {
		return nil, err
	}
	u := &users{passwords: map[string]string{}}
	for _, p := range all {
		if err := checkUser(p); err != nil {
			return nil, fmt.Errorf("line %d: %w", p.Line, err)
		}
		u.passwords[p.Name] = p.Value
		if isBcrypt(p.Value) {
			u.decoy = p.Value
		}
	}
	return u, nil
}

// parseSomeUsers is parseUsers for a port without other logins, which an empty file would close.
func parseSomeUsers(contents [][]byte) (*users, error) {
	u, err := parseUsers(contents)
	if err == nil && len(u.passwords) == 0 {
		return nil, errors.New("it has no user: write a line NAME: PASSWORD for each")
	}
	return u, err
}

func checkUser(p properties.Property) error {
	// Another kind of hash would be taken for the password itself.
	others := []string{"$apr1$", "$1$", "$5$", "$6$", "$y$", "$argon2", "{SHA}", "{SSHA}", "MD5:", "CRYPT:", "OBF:"}
	_, notBcrypt := bcrypt.Cost([]byte(p.Value))
	switch {
	case p.Name == "" || p.Value == "":
		return errors.New("the name or the password is missing: write NAME: PASSWORD")
	case slices.ContainsFunc(others, func(prefix string) bool { return strings.HasPrefix(p.Value, prefix) }):
		return errors.New("this kind of hash is not supported: make one with htpasswd -B")
	case plan.LooksLikeReference(p.Value):
		return errors.New("references are not resolved in this file: write the password, or its hash from htpasswd -B")
	case isBcrypt(p.Value) && (notBcrypt != nil || len(p.Value) != 60):
		return errors.New("the bcrypt hash is damaged: make one with htpasswd -B")
	}
	return nil
}

func isBcrypt(value string) bool {
	return len(value) > 3 && strings.HasPrefix(value, "$2") && value[3] == '$'
}

func (u *users) has(name string) bool { return u != nil && u.passwords[name] != "" }

func (u *users) accepts(name, password string) bool {
	stored := u.passwords[name]
	if isBcrypt(stored) {
		return bcrypt.CompareHashAndPassword([]byte(stored), []byte(password)) == nil
	}
	_ = bcrypt.CompareHashAndPassword([]byte(u.decoy), []byte(password)) // only its duration counts
	wanted, given := sha256.Sum256([]byte(stored)), sha256.Sum256([]byte(password))
	return subtle.ConstantTimeCompare(wanted[:], given[:]) == 1 && stored != ""
}
