package troupe

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/troupe-broker/troupe/"

// layer is a group of packages that may import the same things. A package belongs to the first
// layer with a pattern that matches it.
type layer struct {
	name      string
	packages  []string // path.Match patterns of folders
	allowed   []string // regular expressions of the Troupe packages that it may import
	forbidden []string // other packages that it must not import
	actor     bool     // no go statements, channels, select statements or wall clock
}

// environment lists packages that make code depend on more than its input: files, the network,
// processes, random numbers.
var environment = []string{"os", "net", "math/rand", "crypto/rand", "os/exec", "syscall"}

// storedValues matches the packages of persistence that open no file.
const storedValues = "persistence/(record|ids|logview|logsync|seqset|subject|backup)"

// schemaFormats matches the packages for schemas that broker and client share.
const schemaFormats = "sdk/schema/(format|format/.*|parse|wire)"

var layers = []layer{
	{name: "stored values", packages: []string{"persistence/record", "persistence/ids", "persistence/logview", "persistence/logsync",
		"persistence/seqset", "persistence/subject", "persistence/backup"}, allowed: []string{storedValues},
		forbidden: append(environment, "net/http")},
	{name: "persistence", packages: []string{"persistence/*", "persistence/objstore/*"}, allowed: []string{"persistence/.*"}},
	{name: "messages", packages: []string{"actors/message", "actors/message/*"},
		allowed: []string{storedValues, "actors/message", "actors/message/.*"}, forbidden: append(environment, "net/http")},
	{name: "runtime", packages: []string{"actors/stage", "actors/stage/stagetest"},
		allowed: []string{"persistence/.*", "actors/message", "actors/message/.*", "actors/stage"}},
	{name: "state machines", packages: []string{"actors/*/*", "transport/*/*"},
		allowed: []string{storedValues, "persistence/(index|remote)", "actors/message", "actors/message/.*", "actors/broker/(image|access)",
			"actors/jetstream/(admission|batches|config|consumer|content|copying)", "actors/controller/placement", "actors/coordinator/brain",
			schemaFormats, "actors/registry/(catalog|catalogview|validation)"},
		forbidden: append(environment, "sync", "sync/atomic"), actor: true},
	{name: "actors", packages: []string{"actors/*"},
		allowed: []string{"persistence/.*", "actors/message", "actors/message/.*", "actors/stage", "own state machines", "actors/broker/image",
			schemaFormats, "actors/registry/(catalog|catalogview|validation)"},
		forbidden: append(environment, "sync", "sync/atomic"), actor: true},
	{name: "formats", packages: []string{"internal/format/keystore", "internal/format/jaas", "internal/format/properties", "internal/format/saslprep", "internal/format/text", "sdk/vitals"},
		forbidden: environment},
	{name: "planner of a balance", packages: []string{"sdk/admin/internal/balance"}, forbidden: environment, actor: true},
	{name: "panics", packages: []string{"internal/client/panics"}, forbidden: environment},
	{name: "schema formats", packages: []string{"internal/format/schemas/format", "internal/format/schemas/format/*", "internal/format/schemas/parse", "internal/format/schemas/wire"},
		allowed: []string{schemaFormats}, forbidden: append(environment, "net/http")},
	{name: "TLS of clients", packages: []string{"internal/format/ssl"}, allowed: []string{"internal/format/keystore"}},
	{name: "transport", packages: []string{"transport/*"},
		allowed: []string{"sdk/(keystore|vitals)", storedValues, "persistence/(vfs|snapshot|bufpool)", "actors/message", "actors/message/.*",
			"actors/stage", "actors/broker/(image|access)", "transport/audit", "transport/nats/rights", "own state machines",
			schemaFormats, "actors/registry/(catalog|catalogview|subjects|validation)"}},
	{name: "node", packages: []string{"node", "node/*"}, allowed: []string{"actors/.*", "persistence/.*", "transport/.*", "node",
		"node/history",
		"sdk/(keystore|jaas|properties|ssl|vitals)", schemaFormats}},
	{name: "administration", packages: []string{"sdk/admin", "internal/client/offsets", "internal/client/manifest"},
		allowed: []string{"sdk/admin/internal/balance", "internal/client/offsets", "internal/client/manifest", "internal/client/panics", "internal/format/text", "sdk/vitals"}},
	{name: "stream processing", packages: []string{"sdk/streams", "sdk/streams/internal/*", "sdk/internal/*"},
		allowed: []string{"sdk", "sdk/(offsets|admin)", "sdk/internal/.*", "sdk/streams/.*"}},
	{name: "clients of registries", packages: []string{"sdk/schema", "internal/registry/rest", "sdk/schema/internal/*"},
		allowed: []string{"sdk", "sdk/(ssl|internal/link)", "sdk/schema/.*"}},
	{name: "connectors", packages: []string{"sdk/connect", "sdk/connect/*", "sdk/connect/*/*", "sdk/connect/*/*/*"},
		allowed: []string{"sdk", "sdk/(offsets|text|properties|ssl|keystore|embed|anynode|polling)", "sdk/internal/.*",
			"sdk/schema.*", "sdk/connect.*"}},
	{name: "chaos", packages: []string{"sdk/chaos"}, allowed: []string{"sdk", "sdk/.*", "node", "sim/.*"}},
	{name: "sdk", packages: []string{"sdk", "sdk/*"}, allowed: []string{"persistence/record", "sdk/.*", "node"}},
	{name: "console", packages: []string{"internal/console", "internal/console/*", "internal/console/*/*"},
		allowed: []string{"persistence/record", "sdk", "sdk/.*", "internal/console/.*", "internal/security"}},
	{name: "programs and tests", packages: []string{".", "sim", "sim/*", "cmd/*", "cmd/*/*", "examples/*", "docs", "docs/*", "deploy/*",
		"tests", "tests/*", "tests/*/*", "tests/*/*/*"}, allowed: []string{".*"}},
}

// restricted maps a package to the only folders that may import it.
var restricted = map[string][]string{
	"os": {"persistence/(vfs|objstore.*)", "transport/freeport", "node", "cmd/.*", "sim.*", "docs.*", "examples/.*", "tests.*", "sdk.*"},
	"github.com/asynkron/protoactor-go/actor": {"actors/stage"},
	"go.etcd.io/raft/v3":                      {"actors/controller", "actors/controller/metadata"},
	module + "actors/stage/stagetest":         {"tests"}, // only _test.go files, which are not checked
}

// wallClock matches the functions of package time that an actor must not call. It gets the time
// from its stage.
var wallClock = regexp.MustCompile(`^(Now|After|AfterFunc|Tick|NewTicker|NewTimer|Sleep|Since|Until)$`)

func TestLayers(t *testing.T) {
	seen := 0
	eachGoFile(t, func(folder string, file *ast.File, files *token.FileSet) {
		seen++
		l := layerOf(folder)
		if l == nil {
			t.Errorf("%s has no layer: add it to one in floors_test.go, and to the table in ARCHITECTURE.md", folder)
			return
		}
		for _, i := range file.Imports {
			target, _ := strconv.Unquote(i.Path.Value)
			if reason := refused(folder, l, target); reason != "" {
				t.Errorf("%s: %s imports %s: %s", files.Position(i.Pos()), folder, target, reason)
			}
		}
		if l.actor {
			refuseGoroutines(t, file, files)
		}
	})
	if seen == 0 {
		t.Fatal("no Go files found")
	}
}

func layerOf(folder string) *layer {
	for i, l := range layers {
		for _, pattern := range l.packages {
			if ok, _ := path.Match(pattern, folder); ok {
				return &layers[i]
			}
		}
	}
	return nil
}

// refused returns the reason why a folder must not import a package, or an empty string if it may.
func refused(folder string, l *layer, target string) string {
	if importers, ok := restricted[target]; ok && !matches(importers, folder) {
		return "only " + strings.Join(importers, ", ") + " may"
	}
	if slices.Contains(l.forbidden, target) {
		return "the layer " + l.name + " must not"
	}
	inside, ok := strings.CutPrefix(target, module)
	if !ok || inside == folder || matches(l.allowed, inside) {
		return ""
	}
	if slices.Contains(l.allowed, "own state machines") && strings.HasPrefix(inside, folder+"/") {
		return ""
	}
	return "of Troupe's packages, the layer " + l.name + " may import only " + strings.Join(l.allowed, ", ")
}

// TestPersistenceIsTheGroundFloor also covers tests, which TestLayers leaves out.
func TestPersistenceIsTheGroundFloor(t *testing.T) {
	eachSource(t, func(p string, file *ast.File, files *token.FileSet) {
		for _, i := range file.Imports {
			if strings.HasPrefix(filepath.ToSlash(p), "persistence/") && strings.HasPrefix(i.Path.Value, `"`+module+"actors/") {
				t.Errorf("%s imports %s", files.Position(i.Pos()), i.Path.Value)
			}
		}
	})
}

func matches(patterns []string, s string) bool {
	for _, p := range patterns {
		if regexp.MustCompile("^(" + p + ")$").MatchString(s) {
			return true
		}
	}
	return false
}

// refuseGoroutines reports code that would make an actor depend on anything but its mailbox and its
// stage.
func refuseGoroutines(t *testing.T, file *ast.File, files *token.FileSet) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			t.Errorf("%s: a go statement: use the stage's Offload", files.Position(n.Pos()))
		case *ast.SelectStmt:
			t.Errorf("%s: a select statement: actors receive messages only", files.Position(n.Pos()))
		case *ast.ChanType:
			t.Errorf("%s: a channel: actors send messages only", files.Position(n.Pos()))
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && x.Name == "time" && wallClock.MatchString(n.Sel.Name) {
				t.Errorf("%s: time.%s: ask the stage", files.Position(n.Pos()), n.Sel.Name)
			}
		}
		return true
	})
}

// eachGoFile calls each for every Go file that is not a test, with its folder relative to the root.
func eachGoFile(t *testing.T, each func(folder string, file *ast.File, files *token.FileSet)) {
	eachSource(t, func(p string, file *ast.File, files *token.FileSet) {
		if !strings.HasSuffix(p, "_test.go") {
			each(filepath.ToSlash(filepath.Dir(p)), file, files)
		}
	})
}

// eachSource calls each for every Go file, tests too, with its path relative to the root.
func eachSource(t *testing.T, each func(p string, file *ast.File, files *token.FileSet)) {
	files := token.NewFileSet()
	err := filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(p, ".go") {
			return nil
		}
		parsed, err := parser.ParseFile(files, p, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		each(p, parsed, files)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestLayersRefuse checks that imports against the rules are refused.
func TestLayersRefuse(t *testing.T) {
	for _, c := range []struct{ folder, target string }{
		{"actors/partition", module + "actors/controller"},
		{"actors/partition", "os"},
		{"actors/partition/replica", module + "persistence/vfs"},
		{"actors/disk", "github.com/asynkron/protoactor-go/actor"},
		{"transport/kafka", module + "persistence/log"},
		{"transport/kafka", module + "actors/partition"},
		{"persistence/log", module + "actors/partition"},
		{"persistence/log", module + "actors/message"},
		{"persistence/record", module + "actors/message"},
		{"node", module + "sim"},
		{"sdk/admin", module + "node"},
		{"actors/message", module + "persistence/vfs"},
	} {
		if refused(c.folder, layerOf(c.folder), c.target) == "" {
			t.Errorf("%s may import %s, want a refusal", c.folder, c.target)
		}
	}
}
