//go:build integration

package tablediff

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type database struct {
	t    *testing.T
	url  string
	exec func(statement string) error
}

// server creates a database.
type server func(t *testing.T) *database

func inPostgres(s *servers.Postgres) server {
	count := 0
	return func(t *testing.T) *database {
		count++
		name := fmt.Sprint("db", count)
		conn := s.CreateDatabase(t, name)
		return &database{t, s.URL(name), func(statement string) error {
			_, err := conn.Exec(context.Background(), statement)
			return err
		}}
	}
}

func inMySQL(s *servers.MySQL) server {
	count := 0
	return func(t *testing.T) *database {
		count++
		name := fmt.Sprint("db", count)
		conn := s.CreateDatabase(t, name)
		conn.Run("SET sql_mode = 'ANSI_QUOTES,ALLOW_INVALID_DATES'")
		return &database{t, "mysql://root@" + s.Address() + "/" + name, func(statement string) error {
			_, err := conn.Execute(statement)
			return err
		}}
	}
}

func (d *database) run(statements ...string) *database {
	d.t.Helper()
	for _, statement := range statements {
		if err := d.exec(statement); err != nil {
			d.t.Fatalf("%s: %v", statement, err)
		}
	}
	return d
}

// numbers returns a table with the column n, which counts from 0 to below a power of ten.
func numbers(power int) string {
	const digits = "(SELECT 0 d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 " +
		"UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9) digits"
	if power == 0 {
		return "(SELECT 0 n) numbers"
	}
	return "(SELECT 10 * n + d n FROM " + numbers(power-1) + ", " + digits + ") numbers"
}

// diff runs the command, by default without a wait. The output ends with its error.
func diff(t *testing.T, args ...string) (string, error) {
	var out strings.Builder
	c := Command()
	c.SilenceUsage = true
	c.SetArgs(append([]string{"--wait=0"}, args...))
	c.SetOut(&out)
	c.SetErr(io.Discard)
	err := c.ExecuteContext(t.Context())
	return fmt.Sprint(&out, err), err
}

func reportOf(t *testing.T, args ...string) (r *Report) {
	t.Helper()
	out, err := diff(t, append(args, "--json")...)
	if json.NewDecoder(strings.NewReader(out)).Decode(&r) != nil || r.IsEqual == errors.Is(err, ErrDiffers) {
		t.Fatal(out)
	}
	return r
}

// expect looks for a text in the output. All white space counts as one blank.
func expect(t *testing.T, want string, args ...string) {
	t.Helper()
	out, _ := diff(t, args...)
	if !strings.Contains(strings.Join(strings.Fields(out), " "), strings.Join(strings.Fields(want), " ")) {
		t.Errorf("%s prints\n%s\nwant\n%s", args, out, want)
	}
}
