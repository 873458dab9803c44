package tablecli

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// syncName names a sync. A restart finds its slot and topics by the names that follow from it, so
// they and the default name are stored formats.
type syncName string

func (n syncName) prefix() string { return "sync-" + string(n) }
func (n syncName) source() string { return n.prefix() + "-source" }
func (n syncName) sink() string   { return n.prefix() + "-sink" }
func (n syncName) slot() string   { return "troupe_sync_" + strings.ReplaceAll(string(n), "-", "_") }

// defaultName depends neither on logins nor on the choice of tables, which can change later.
func defaultName(pair *tableaddress.Pair) string {
	warehouse := pair.Target.Sink().Values["iceberg.catalog.warehouse"]
	sum := sha256.Sum256([]byte(strings.Join([]string{pair.Source.String(), pair.Source.Schema, pair.Target.String(),
		pair.Target.Schema, warehouse}, "\x00")))
	database := regexp.MustCompile(`[^a-z0-9]`).ReplaceAllString(strings.ToLower(pair.Source.Database), "")
	return fmt.Sprintf("%.20s-%x", cmp.Or(database, "db"), sum[:4])
}

// pipeline has the two connectors of a sync.
type pipeline struct {
	*tableaddress.Pair
	name          syncName
	capture, sink tableaddress.Settings
}

func newPipeline(pair *tableaddress.Pair, name string) (*pipeline, error) {
	name = cmp.Or(name, defaultName(pair))
	if !regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,31}$`).MatchString(name) {
		return nil, errors.New("--name: write up to 32 small letters, digits, dashes and underscores")
	}
	capture, err := pair.Capture()
	if err := cmp.Or(err, pair.CheckNames()); err != nil {
		return nil, err
	}
	p := &pipeline{Pair: pair, name: syncName(name), capture: capture, sink: pair.Target.Sink()}
	maps.Copy(p.capture.Values, map[string]string{"name": p.name.source(), tablesync.SettingName: "true",
		"connector.class": "MySqlConnector", "topic.prefix": p.name.prefix()})
	if p.hasSlot() {
		maps.Copy(p.capture.Values, map[string]string{"connector.class": "PostgresConnector",
			"slot.name": p.name.slot(), "publication.name": p.name.slot()})
	}
	classes := map[tableaddress.Kind]string{tableaddress.Postgres: "PostgresSink", tableaddress.MySQL: "MySqlSink"}
	maps.Copy(p.sink.Values, map[string]string{"name": p.name.sink(), tablesync.SettingName: "true",
		"connector.class": cmp.Or(classes[pair.Target.Kind], "IcebergSink"), "topics.regex": p.name.prefix() + `\..+`})
	return p, nil
}

// useBlocks gives the source the quickest format that the target reads.
func (p *pipeline) useBlocks() {
	p.capture.Values[tablesync.FormatSetting] = tablesync.Blocks
	if p.Source.Kind == tableaddress.Postgres && p.Target.Kind == tableaddress.Postgres {
		p.capture.Values[tablesync.FormatSetting] = tablesync.Texts
	}
}

func (p *pipeline) hasSlot() bool { return p.Source.Kind == tableaddress.Postgres }

func (p *pipeline) directories() []string {
	return slices.Compact(slices.Concat(p.Source.Directories, p.Target.Directories))
}

// variables returns the values of the variables that the settings refer to.
func (p *pipeline) variables() map[string]string {
	all := map[string]string{}
	for _, settings := range []tableaddress.Settings{p.capture, p.sink} {
		for _, secret := range settings.Secrets {
			if secret.File == "" {
				all[secret.Variable] = secret.Value
			}
		}
	}
	return all
}

// print writes a file for "connect run", "connect create" and "apply".
func (p *pipeline) print(out io.Writer, isJSON bool) error {
	type connector struct {
		Name   string            `json:"name"`
		Config map[string]string `json:"config"`
	}
	both := []connector{{p.name.source(), p.capture.Shown()}, {p.name.sink(), p.sink.Shown()}}
	for _, c := range both {
		delete(c.Config, "name")
	}
	file := map[string]any{"connectors": both}
	if isJSON {
		return printJSON(out, file)
	}
	if names := slices.Sorted(maps.Keys(p.variables())); len(names) > 0 {
		fmt.Fprintf(out, "# Set these variables, and give a worker --allow-env %s\n", strings.Join(names, ","))
	}
	for _, directory := range p.directories() {
		fmt.Fprintf(out, "# The connectors need --allow-dir %s\n", text.Quote(text.Escape(directory)))
	}
	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	return errors.Join(encoder.Encode(file), encoder.Close())
}
