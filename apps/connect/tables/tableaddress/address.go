// Package tableaddress reads the SOURCE and TARGET of the table commands, and their shared flags.
// None of its errors has a password. It has no stable API.
package tableaddress

import (
	"errors"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Kind is a kind of system. MariaDB counts as MySQL.
type Kind string

// The kinds. The last two hold Iceberg tables.
const (
	Postgres       = Kind(tablesync.Postgres)
	MySQL          = Kind(tablesync.MySQL)
	Directory Kind = "directory"
	Catalog   Kind = "catalog"
)

// Address is the way to a database or to Iceberg tables.
type Address struct {
	Kind Kind
	// Database is empty for Iceberg.
	Database string
	// Schema is the parameter "schema" of a PostgreSQL URL. It limits a source to that schema.
	// For a catalog it is the parameter "namespace".
	Schema string
	// Directories hold the certificates and the local tables. A worker must allow them.
	Directories connect.Directories

	// location is the URL without login and parameters, or an absolute path.
	location string
	user     string
	// parameters and secrets have the names of the JDBC driver, or of the catalog's properties.
	parameters map[string]string
	secrets    map[string]Secret
	// role is SOURCE or TARGET.
	role string
}

// String returns the address without its login and parameters.
func (a *Address) String() string { return a.location }

// IsIceberg reports whether the address is a directory or a catalog.
func (a *Address) IsIceberg() bool { return a.Kind == Directory || a.Kind == Catalog }

var errForm = errors.New("write postgres://USER@HOST:PORT/DATABASE or mysql://USER@HOST:PORT/DATABASE, " +
	"with %XX for special characters; Iceberg takes ./DIRECTORY or a catalog's https:// URL")

func parse(role, text string) (*Address, error) {
	a := &Address{role: role, parameters: map[string]string{}, secrets: map[string]Secret{}}
	text = strings.TrimSpace(text)
	scheme, rest, isURL := strings.Cut(text, "://")
	if !isURL {
		// A mistyped URL or a connection string must not become the name of a directory.
		path := strings.TrimPrefix(text, "file:")
		isExplicit := filepath.IsAbs(path) || strings.HasPrefix(path, ".")
		if path == "" || (!isExplicit && strings.ContainsAny(path, ":@=")) {
			return nil, errForm
		}
		return a, a.setPath(path)
	}
	scheme = strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(scheme), "jdbc:"), "iceberg+")
	switch product := regexp.MustCompile(`^\w*`).FindString(scheme); product {
	case "postgres", "postgresql", "pgsql", "postgis":
		return a, a.setDatabase(Postgres, "postgresql", rest)
	case "mysql", "mysql2", "trilogy":
		return a, a.setDatabase(MySQL, "mysql", rest)
	case "mariadb":
		return a, a.setDatabase(MySQL, product, rest)
	}
	return a, a.setIceberg(scheme, rest)
}

// setFile stores a parameter that names a file, and allows the file's directory.
func (a *Address) setFile(name, path string) error {
	path, err := resolve(strings.TrimPrefix(strings.TrimPrefix(path, "file://"), "file:"))
	if err != nil {
		return errors.New("names no file that can be read")
	}
	a.Directories = append(a.Directories, filepath.Dir(path))
	return a.set(name, path)
}

func (a *Address) set(name, value string) error {
	if earlier, has := a.parameters[name]; has && earlier != value {
		return errors.New("contradicts an earlier parameter")
	}
	a.parameters[name] = value
	return nil
}

// resolve returns an absolute path that a worker can open. A worker follows no symbolic link out of
// a directory, but links within a directory stay, since Kubernetes rotates secrets by them.
func resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if _, err := (connect.Directories{filepath.Dir(path)}).ReadFile(path); err == nil {
		return path, nil
	}
	return filepath.EvalSymlinks(path)
}
