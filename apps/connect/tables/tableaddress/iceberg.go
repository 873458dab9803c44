package tableaddress

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const basicPassword = "rest.auth.basic.password"

func (a *Address) setPath(path string) (err error) {
	a.Kind = Directory
	a.location, err = filepath.Abs(path)
	a.parameters["warehouse"] = a.location
	a.Directories = append(a.Directories, a.location)
	return err
}

func (a *Address) setIceberg(scheme, rest string) error {
	path, query, _ := strings.Cut(rest, "?")
	switch scheme {
	case "file":
		path, isAbsolute := fileio.LocalPath("file://" + unescape(path))
		if query != "" || (!isAbsolute && !strings.HasPrefix(path, ".")) {
			return errors.New("write file:///PATH, without a host or parameters")
		}
		return a.setPath(path)
	case "s3", "s3a", "gs", "abfs", "abfss":
		return fmt.Errorf("tables in a bucket need a REST catalog: write https://CATALOG?warehouse=%s://BUCKET/PATH",
			scheme)
	case "http", "https":
		return a.setCatalog(scheme, rest)
	}
	return errForm
}

func (a *Address) setCatalog(scheme, rest string) error {
	u, err := splitURL(rest)
	if err != nil || u.hosts == "" || (u.user == "" && u.password != "") {
		return errForm
	}
	a.Kind = Catalog
	a.location = scheme + "://" + u.hosts + strings.TrimSuffix(strings.TrimRight(u.path, "/"), "/v1")
	a.parameters["uri"] = a.location
	if u.user != "" {
		a.parameters["rest.auth.type"] = "basic"
		a.parameters["rest.auth.basic.username"] = u.user
	}
	err = a.readQuery(u.query, a.setProperty)
	if u.password != "" {
		a.secrets[basicPassword] = Secret{Value: u.password}
	}
	return err
}

func (a *Address) setProperty(name, value string) error {
	short := map[string]string{"endpoint": "s3.endpoint", "region": "client.region"}
	name = cmp.Or(short[name], strings.TrimPrefix(name, fileio.Prefix))
	switch s := connect.FindSetting(catalog.Settings(), fileio.Prefix+name); {
	case name == "namespace":
		a.Schema = value
		return nil
	case s == nil, s.Refusal != "" && value != s.Default, name == "uri":
		return fmt.Errorf("%w: the parameters are the Iceberg sink's settings after %q", errUnsupported, fileio.Prefix)
	case strings.HasPrefix(name, "ssl.") && !strings.HasPrefix(a.location, "https:"):
		return errors.New("needs a catalog with https://")
	case s.Kind == connect.Password:
		a.secrets[name] = Secret{Value: value}
		return nil
	case strings.HasSuffix(name, "store.location"), name == "gcs.credentials.path":
		return a.setFile(name, value)
	}
	if path, isLocal := fileio.LocalPath(value); isLocal && (name == "warehouse" || name == "table-root") {
		a.Directories = append(a.Directories, path)
	}
	return a.set(name, value)
}

// OpenCatalog returns the catalog of an Iceberg address. It makes no connection.
func (a *Address) OpenCatalog() (catalog.Catalog, error) {
	c, err := connect.NewConfig(catalog.Settings(), a.settings(fileio.Prefix, a.parameters).Plain())
	if err != nil {
		return nil, err
	}
	return catalog.Open(&connect.Task{Config: c, Directories: a.Directories, Count: 1,
		Log: slog.New(slog.DiscardHandler), Report: func(string, string) {}})
}
