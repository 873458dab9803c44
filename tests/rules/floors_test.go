package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/troupe-broker/troupe/"

// layer is a group of packages that may import the same things. A package belongs to the first
// layer with a pattern that matches it. All patterns are regular expressions of whole folders.
type layer struct {
	name      string
	packages  []string
	allowed   []string // the Troupe packages that it may import
	forbidden []string // other packages that it must not import
	actor     bool     // no go statements, channels, select statements or wall clock
}

// environment lists packages that make code depend on more than its input: files, the network,
// processes, random numbers.
var environment = []string{"os", "net", "math/rand", "crypto/rand", "os/exec", "syscall"}

// storedValues matches the packages of persistence that open no file.
const storedValues = "persistence/(record|ids|logview|logsync|seqset|subject|backup)"

const (
	// messages matches what actors send to each other, and the settings.
	messages = "actors/message(/.*)?"
	// schemaFormats matches the packages for schemas that broker and client share.
	schemaFormats = "internal/format/schemas/.*"
	// claims matches the reader of the claims in tokens.
	claims = "internal/format/claim"
	// memoryShares matches the table that divides a memory limit.
	memoryShares = "internal/memory/shares"
	// shared matches what both the broker and its clients may import.
	shared = "internal/format/.*|internal/protocol(/lag|/progress)?|internal/memory(/shares)?|" +
		"internal/renewal|sdk/vitals"
	// clients matches the SDK without the packages that contain a broker, and all that it stands on.
	clients = shared + "|internal/client(/.*)?|internal/registry/.*|sdk|sdk/(admin|schema|streams)(/.*)?"
	// connectors matches the types of connectors, their runtime and the connectors themselves.
	connectors = "sdk/connect(/.*)?|apps/connect/.*"
)

var layers = []layer{
	// Both sides stand on these.
	{name: "stored values", packages: []string{storedValues}, allowed: []string{storedValues, memoryShares},
		forbidden: append(environment, "net/http")},
	{name: "persistence", packages: []string{"persistence/.*"}, allowed: []string{"persistence/.*"}},
	{name: "schema formats", packages: []string{schemaFormats}, allowed: []string{schemaFormats}, forbidden: append(environment, "net/http")},
	{name: "TLS of clients", packages: []string{"internal/format/ssl"},
		allowed: []string{"internal/format/keystore", "internal/renewal"}},
	{name: "renewal of certificates", packages: []string{"internal/renewal"}},
	{name: "patterns of settings", packages: []string{"internal/format/pattern"},
		allowed: []string{"internal/format/text"}, forbidden: environment},
	{name: "units of settings", packages: []string{"internal/format/units"},
		allowed: []string{"internal/format/(text|when)"}, forbidden: environment},
	{name: "config providers", packages: []string{"internal/format/provider"},
		allowed: []string{"internal/format/properties"}, forbidden: environment},
	{name: "formats", packages: []string{"internal/format/.*", "internal/protocol(/lag)?"}, forbidden: environment},
	{name: "runbooks", packages: []string{"docs"}, forbidden: environment},
	{name: "shares of memory", packages: []string{memoryShares}, forbidden: environment, actor: true},
	{name: "limit of memory", packages: []string{"internal/memory"}, allowed: []string{"internal/format/text"}},
	{name: "B-trees", packages: []string{"internal/sorted"}, forbidden: environment, actor: true},
	{name: "vitals", packages: []string{"sdk/vitals"}, allowed: []string{"internal/protocol"}, forbidden: environment},
	{name: "placement policy", packages: []string{"internal/placement"}, forbidden: environment, actor: true},
	{name: "verdicts", packages: []string{"internal/protocol/progress"}, allowed: []string{shared}, forbidden: environment, actor: true},

	// The broker.
	{name: "messages", packages: []string{messages},
		allowed:   []string{storedValues, messages, memoryShares, "internal/protocol", "internal/format/text"},
		forbidden: append(environment, "net/http")},
	{name: "runtime", packages: []string{"actors/stage(/.*)?"}, allowed: []string{"persistence/.*", messages, "actors/stage"}},
	{name: "state machines", packages: []string{"(actors|transport)/[^/]+/.+"},
		allowed: []string{storedValues, "persistence/(index|remote)", messages, "actors/broker/(image|access)",
			"actors/jetstream/(admission|author|batches|config|consumer|content|copying)", "internal/placement",
			"actors/coordinator/(brain|membership|sharegroup|streamsgroup)", "internal/sorted", "internal/format/when",
			"internal/format/text",
			schemaFormats, claims, "internal/protocol", "actors/registry/(catalog|catalogview|validation)"},
		forbidden: append(environment, "sync", "sync/atomic"), actor: true},
	{name: "actors", packages: []string{"actors/.+"},
		allowed: []string{"persistence/.*", messages, "actors/stage", "own state machines", "actors/broker/image",
			memoryShares,
			schemaFormats, "internal/protocol", "actors/registry/(catalog|catalogview|validation)"},
		forbidden: append(environment, "sync", "sync/atomic"), actor: true},
	{name: "logins", packages: []string{"transport/login"},
		allowed: []string{messages, claims, "actors/broker/(image|access)", "transport/audit", "transport/kafka/auth"}},
	{name: "transport", packages: []string{"transport/.+"},
		allowed: []string{shared, storedValues, "persistence/(vfs|snapshot|bufpool)", messages,
			"actors/stage", "actors/broker/(image|access)", "transport/(audit|login|sockets)", "transport/nats/rights",
			"own state machines", "actors/registry/(catalog|catalogview|subjects|validation)"}},
	{name: "node", packages: []string{"node(/.*)?"},
		allowed: []string{shared, "(actors|persistence|transport)/.*", "node(/history|/links)?"}},

	// Its clients.
	{name: "planner of a balance", packages: []string{"sdk/admin/internal/balance"}, allowed: []string{"internal/placement"},
		forbidden: environment, actor: true},
	{name: "panics", packages: []string{"internal/client/panics"}, forbidden: environment},
	{name: "shared by clients", packages: []string{"internal/client(/.*)?"}, allowed: []string{shared, "internal/client(/.*)?"}},
	{name: "administration", packages: []string{"sdk/admin(/.*)?"}, allowed: []string{shared, "internal/client(/.*)?", "internal/placement", "sdk/admin/.*"}},
	{name: "sdk", packages: []string{"sdk"}, allowed: []string{shared, "internal/client(/.*)?"}},
	{name: "stream processing", packages: []string{"sdk/streams(/.*)?"},
		allowed: []string{shared, "internal/client(/.*)?", "sdk", "sdk/admin", "sdk/streams/.*"}},
	{name: "clients of registries", packages: []string{"sdk/schema(/internal/.*)?", "internal/registry/.*"},
		allowed: []string{shared, "internal/client(/.*)?", "internal/registry/.*", "sdk", "sdk/schema/.*"}},
	{name: "rights in mirrors", packages: []string{"apps/mirror/rights"}, allowed: []string{messages}},
	{name: "test of connectors", packages: []string{"sdk/connect/connecttest"}, allowed: []string{clients, connectors, "sdk/embed"}},
	{name: "stores of connectors", packages: []string{"apps/connect/connectors/objects/store"},
		allowed: []string{clients, connectors, "persistence/(logview|objstore(/.*)?)"}},
	{name: "connectors", packages: []string{connectors}, allowed: []string{clients, connectors}},
	{name: "histories of chaos tests", packages: []string{"internal/history"}},
	{name: "callers", packages: []string{"apps/callers"}, allowed: []string{clients}},
	{name: "proxy", packages: []string{"apps/proxy"},
		allowed: []string{clients, "apps/callers", "persistence/record", "transport/audit"}},
	{name: "standalone console", packages: []string{"apps/console/standalone"},
		allowed: []string{clients, "apps/console(/.*)?", "apps/callers", "transport/(audit|nats/rights)"}},
	{name: "console", packages: []string{"apps/console(/.*)?"},
		allowed: []string{clients, connectors, "persistence/record", "apps/console/.*", "apps/security",
			"apps/callers", "apps/recordfile", "docs", "transport/audit", "actors/broker/access"}},
	{name: "backups", packages: []string{"apps/backups"},
		allowed: []string{clients, storedValues, "persistence/(objstore|remote)", messages, "actors/jetstream/config",
			"actors/share/delivery", "transport/kafka/(cut|restoring|mirroring)", "apps/security",
			"actors/registry/catalog"}},
	{name: "decisions of mirrors", packages: []string{"apps/mirror/(promotion|readiness|rejoin)"},
		allowed: []string{messages, "internal/protocol", "persistence/subject"}, forbidden: environment, actor: true},
	{name: "mirrors", packages: []string{"apps/mirror"},
		allowed: []string{clients, storedValues, messages, "actors/broker/(image|access)", "actors/jetstream/(config|saving)", "actors/share/delivery",
			"apps/backups", "apps/mirror/(promotion|readiness|rejoin)", "transport/kafka/(restoring|mirroring)",
			"persistence/(aside|remote|vfs)", "actors/controller/metadata",
			"apps/mirror/rights", "apps/security", "transport/kafka/cut"}},
	{name: "demo", packages: []string{"apps/demo"}, allowed: []string{clients, connectors}},
	{name: "work of commands", packages: []string{"apps/(security|segment|bench|commandpage)"},
		allowed: []string{clients, "persistence/.*", messages, "actors/broker/(access|image)"}},
	{name: "salvage", packages: []string{"apps/salvage"},
		allowed: []string{clients, "apps/segment", "persistence/record", messages}},
	{name: "plans of apply", packages: []string{"apps/apply/plan"}, forbidden: environment, actor: true,
		allowed: []string{clients, messages, "apps/(security|manifest)", "apps/connect/worker/rest/client",
			"internal/placement"}},
	{name: "apply", packages: []string{"apps/apply"},
		allowed: []string{clients, messages, "apps/(security|manifest|apply/plan)", "apps/connect/worker/rest/client"}},
	{name: "tools for records", packages: []string{"apps/(work|recordfile|topiccopy|purge)"}, allowed: []string{clients}},
	{name: "files of apply", packages: []string{"apps/manifest"},
		allowed:   []string{shared, "apps/security", "apps/connect/worker/definition", "internal/client/budget"},
		forbidden: []string{"net", "net/http"}},
	{name: "containers", packages: []string{"apps/(kubernetes(/api)?|health)"},
		allowed: []string{clients, "apps/security", "apps/kubernetes/api"}},
	{name: "Kafka's tools", packages: []string{"apps/kafkatools"}, allowed: []string{clients, "apps/security"}},

	// Programs that contain both.
	{name: "stand-in for Kafka's image", packages: []string{"apps/kafkaimage"},
		allowed: []string{clients, messages, "node", "apps/(health|kafkatools)"}},
	{name: "embedded brokers", packages: []string{"sdk/(embed|chaos)"},
		allowed: []string{clients, "sdk/embed", "node", "sim/.*", "internal/history"}},
	{name: "chaos tests of services", packages: []string{"apps/chaos"},
		allowed: []string{clients, "node", "apps/recordfile", "internal/history"}},
	{name: "simulator", packages: []string{"sim(/.*)?"}, allowed: []string{shared, "(actors|persistence|transport|node|sim)(/.*)?"}},
	{name: "examples", packages: []string{"examples/.*"}, allowed: slices.Collect(maps.Keys(public))},
	{name: "starters of the binary", packages: []string{"tests/(broker|long|servers|wire)"},
		allowed: []string{"tests/(broker|wait)", "transport/freeport"}},
	{name: "polling in tests", packages: []string{"tests/wait"}},
	{name: "programs and tests", packages: []string{`\.`, "(cmd|docs|deploy|tests)(/.*)?"}, allowed: []string{".*"}},
}

// restricted has packages, and the only folders that may import them. It keeps large libraries out
// of programs that do not use them.
var restricted = []struct{ packages, importers string }{
	{"os", "persistence/(vfs|objstore.*)|transport/freeport|node|(cmd|sim|docs|examples|tests|sdk|internal|apps).*"},
	{"github.com/asynkron/protoactor-go/actor", "actors/stage"},
	{"go.etcd.io/raft/v3", "actors/controller(/metadata)?"},
	{"github.com/cockroachdb/pebble/.*", "sdk/streams(/internal/disk)?"},
	{"github.com/jackc/.*", "apps/connect/connectors/postgres(/.*)?|tests/.*"},
	{"github.com/go-mysql-org/.*", "apps/connect/connectors/mysql(/.*)?|tests/.*"},
	{"github.com/minio/minio-go.*", "apps/connect/connectors/objects/store|persistence/objstore/s3(/.*)?|tests/.*"},
	{"github.com/Azure/.*", "persistence/objstore/azblob"},
	{"github.com/parquet-go/.*", "apps/connect/connectors/(objects/columnar|iceberg/datafile)"},
	{"github.com/coreos/go-oidc/.*", "apps/console/sso"},
	// A struct that many packages use takes its trees from internal/sorted.
	{"github.com/tidwall/btree",
		"internal/sorted|actors/jetstream(/consumer|/content)?|persistence/vfs|sdk/streams/internal/state"},
	{"cel.dev/.*", "apps/console/records/filter"},
	{module + "actors/stage/stagetest", "tests"}, // only _test.go files, which are not checked
}

// wallClock matches the functions of package time that an actor must not call. It gets the time
// from its stage.
var wallClock = regexp.MustCompile(`^(Now|After|AfterFunc|Tick|NewTicker|NewTimer|Sleep|Since|Until)$`)

func TestLayers(t *testing.T) {
	seen := 0
	eachSource(t, func(p string, file *ast.File, files *token.FileSet) {
		seen++
		for _, fault := range importFaults(filepath.ToSlash(p), file) {
			t.Errorf("%s: %s", p, fault)
		}
		if l := layerOf(filepath.ToSlash(filepath.Dir(p))); l != nil && l.actor && !strings.HasSuffix(p, "_test.go") {
			refuseGoroutines(t, file, files)
		}
	})
	if seen == 0 {
		t.Fatal("no Go files found")
	}
}

// importFaults returns a sentence for each import that a file must not have. Tests may import
// anything, with two exceptions: persistence knows no actors, and people copy examples with their
// tests.
func importFaults(name string, file *ast.File) (faults []string) {
	folder := path.Dir(name)
	l := layerOf(folder)
	if l == nil {
		return []string{folder + " has no layer: add it to one in floors_test.go"}
	}
	for _, i := range file.Imports {
		target, _ := strconv.Unquote(i.Path.Value)
		isChecked := !strings.HasSuffix(name, "_test.go") || l.name == "examples" ||
			strings.HasPrefix(folder, "persistence/") && strings.HasPrefix(target, module+"actors/")
		if reason := refused(folder, l, target); isChecked && reason != "" {
			faults = append(faults, "imports "+target+": "+reason)
		}
	}
	return faults
}

func layerOf(folder string) *layer {
	for i, l := range layers {
		if matches(l.packages, folder) {
			return &layers[i]
		}
	}
	return nil
}

// refused returns the reason why a folder must not import a package, or an empty string if it may.
func refused(folder string, l *layer, target string) string {
	for _, r := range restricted {
		if matches([]string{r.packages}, target) && !matches([]string{r.importers}, folder) {
			return "only " + r.importers + " may"
		}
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

// compiled has each pattern that matches has seen.
var compiled = map[string]*regexp.Regexp{}

func matches(patterns []string, s string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		if compiled[p] == nil {
			compiled[p] = regexp.MustCompile("^(" + p + ")$")
		}
		return compiled[p].MatchString(s)
	})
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
	enterRoot(t)
	all, err := parseSources()
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range all {
		each(sourcePositions.File(file.Pos()).Name(), file, sourcePositions)
	}
}

var sourcePositions = token.NewFileSet()

// parseSources parses the tree once for all tests.
var parseSources = sync.OnceValues(func() (all []*ast.File, err error) {
	err = filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(p, ".go") {
			return nil
		}
		parsed, err := parser.ParseFile(sourcePositions, p, nil, parser.ParseComments|parser.SkipObjectResolution)
		all = append(all, parsed)
		return err
	})
	return all, err
})

// TestLayersRefuse plants a wrong import in a file.
func TestLayersRefuse(t *testing.T) {
	for _, c := range []struct{ file, target string }{
		{"actors/partition/a.go", module + "actors/controller"},
		{"actors/partition/a.go", "os"},
		{"actors/partition/replica/a.go", module + "persistence/vfs"},
		{"actors/disk/a.go", "github.com/asynkron/protoactor-go/actor"},
		{"actors/message/a.go", module + "persistence/vfs"},
		{"actors/registry/a.go", module + "sdk/schema"},
		{"transport/kafka/a.go", module + "persistence/log"},
		{"transport/kafka/a.go", module + "actors/partition"},
		{"transport/kafka/a.go", module + "internal/client"},
		{"persistence/log/a.go", module + "actors/partition"},
		{"persistence/log/a_test.go", module + "actors/message"},
		{"persistence/log/a.go", module + "internal/format/text"},
		{"persistence/record/a.go", module + "actors/message"},
		{"node/a.go", module + "sim"},
		{"node/a.go", module + "sdk"},
		{"node/a.go", module + "apps/console"},
		{"internal/protocol/a.go", module + "actors/message"},
		{"internal/format/jaas/a.go", module + "sdk"},
		{"internal/client/txn/a.go", module + "sdk"},
		{"apps/console/a.go", module + "node"},
		{"apps/connect/connectors/files/a.go", module + "sdk/embed"},
		{"internal/client/a.go", module + "apps/security"},
		{"sdk/a.go", module + "node"},
		{"sdk/a.go", module + "sdk/schema"},
		{"sdk/a.go", "github.com/cockroachdb/pebble/v2"},
		{"sdk/a.go", "github.com/jackc/pgx/v5"},
		{"sdk/admin/a.go", module + "node"},
		{"sdk/helper/a.go", "fmt"},
		{"examples/words/main.go", module + "internal/format/text"},
		{"examples/words/main_test.go", module + "tests/broker"},
		{"tests/broker/a.go", module + "node"},
	} {
		file, err := parser.ParseFile(token.NewFileSet(), c.file, "package p\n\nimport "+strconv.Quote(c.target), 0)
		if err != nil {
			t.Fatal(err)
		}
		if len(importFaults(c.file, file)) != 1 {
			t.Errorf("%s may import %s, want a refusal", c.file, c.target)
		}
	}
}
