package tableaddress

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Flags are the flags that the table commands share.
type Flags struct {
	SourcePasswordFile, TargetPasswordFile string
	// Tables, Exclude and ExcludeColumns have lists with commas.
	Tables, Exclude, ExcludeColumns []string
}

// Pair is the meaning of a command's arguments and [Flags].
type Pair struct {
	Source, Target *Address
	Tables         *Tables
}

// Add defines the flags.
func (f *Flags) Add(set *pflag.FlagSet) {
	set.StringArrayVar(&f.Tables, "tables", nil,
		"only these `tables`: TABLE or SCHEMA.TABLE, with commas between them and * for any text")
	set.StringArrayVar(&f.Exclude, "exclude", nil, "leave out these `tables`")
	set.StringArrayVar(&f.ExcludeColumns, "exclude-columns", nil,
		"leave out these `columns`: COLUMN, TABLE.COLUMN or SCHEMA.TABLE.COLUMN, with * for any text")
	set.StringVar(&f.SourcePasswordFile, "source-password-file", "",
		"a `file` with the source's password (or set TROUPE_SOURCE_PASSWORD)")
	set.StringVar(&f.TargetPasswordFile, "target-password-file", "",
		"a `file` with the target's password (or set TROUPE_TARGET_PASSWORD)")
}

// Parse reads both addresses with their passwords. It makes no connection.
func (f *Flags) Parse(source, target string) (p *Pair, err error) {
	p = &Pair{}
	p.Source, err = read("SOURCE", source, f.SourcePasswordFile)
	if err != nil {
		return nil, err
	}
	if p.Source.IsIceberg() {
		return nil, errors.New("SOURCE: write a URL that begins with postgres://, mysql:// or mariadb://")
	}
	p.Target, err = read("TARGET", target, f.TargetPasswordFile)
	if err != nil {
		return nil, err
	}
	p.Tables, err = newTables(p.Source, f)
	return p, err
}

// IsOneDatabase reports whether both URLs name the same database. A pooler can choose the server by
// the user, so the users must be equal too.
func (p *Pair) IsOneDatabase() bool {
	_, source, _ := strings.Cut(p.Source.location, "://")
	_, target, _ := strings.Cut(p.Target.location, "://")
	return source == target && p.Source.user == p.Target.user
}

// CopyName returns the name that the sync gives a copy. An empty schema is the connection's.
func (p *Pair) CopyName(n tablesync.Name) (schema, table string) {
	to := p.Target
	n = catalog.FoldSource(to.parameters["warehouse"], n)
	switch {
	case to.Kind == Postgres:
		return n.InPostgres()
	case to.Kind == Catalog && to.Schema == "":
		return n.Schema, n.Table
	}
	return to.Schema, n.InMySQL()
}

// CheckNames refuses a target in which the copies cannot have the names that the sync gives them.
func (p *Pair) CheckNames() error {
	if p.IsOneDatabase() {
		return errors.New("SOURCE and TARGET are the same database")
	}
	if schema := p.Target.Schema; p.Source.Kind == Postgres && p.Target.Kind == Postgres && schema != "" &&
		schema != cmp.Or(p.Source.Schema, "public") {
		return errors.New(`TARGET: copies of PostgreSQL tables keep their schemas: remove the parameter "schema"`)
	}
	return nil
}

func read(role, text, passwordFile string) (*Address, error) {
	a, err := parse(role, text)
	if err == nil {
		err = a.findPassword(passwordFile)
	}
	if invalid, is := errors.AsType[*connect.SettingError](err); is && invalid.Setting == role {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", role, err)
	}
	return a, nil
}

// passwordName returns the secret that a file or a variable stands for, or "".
func (a *Address) passwordName(value string) string {
	switch {
	case !a.IsIceberg():
		return "password"
	case a.parameters["rest.auth.basic.username"] != "":
		return basicPassword
	case a.parameters["s3.access-key-id"] != "" && a.secrets["s3.secret-access-key"].Value == "":
		return "s3.secret-access-key"
	case a.Kind == Directory:
		return ""
	case strings.Contains(value, ":"):
		return "credential"
	}
	return "token"
}

// findPassword takes the first of the file, the URL, Troupe's variable and the client's variable.
func (a *Address) findPassword(file string) error {
	if file != "" {
		return a.readPassword(file)
	}
	clients := map[Kind]string{Postgres: "PGPASSWORD", MySQL: "MYSQL_PWD"}
	for _, variable := range []string{"TROUPE_" + a.role + "_PASSWORD", clients[a.Kind]} {
		value := os.Getenv(variable)
		if name := a.passwordName(value); value != "" && name != "" && a.secrets[name].Value == "" {
			a.secrets[name] = Secret{Value: value, Variable: variable}
		}
	}
	return nil
}

// readPassword keeps the path out of its errors, in case the password was given in its place.
func (a *Address) readPassword(path string) error {
	const bytesMax = 64 << 10
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("the password file cannot be opened: %w", errors.Unwrap(err))
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, bytesMax))
	secret := Secret{Value: strings.TrimRight(strings.TrimPrefix(string(content), "\ufeff"), "\r\n")}
	if err != nil || secret.Value == "" || len(content) == bytesMax {
		return errors.New("the password file is empty, too long or not readable")
	}
	name := a.passwordName(secret.Value)
	if name == "" {
		return errors.New("a directory takes no password")
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() { // a pipe is now empty
		if path, err := resolve(path); err == nil {
			secret.File = path
			a.Directories = append(a.Directories, filepath.Dir(path))
		}
	}
	a.secrets[name] = secret
	return nil
}
