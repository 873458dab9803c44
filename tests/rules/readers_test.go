package rules

import (
	"go/ast"
	"go/token"
	"regexp"
	"testing"
)

// decodes matches the calls with which franz-go turns a whole fetch into records.
var decodes = regexp.MustCompile(`^(PollFetches|PollRecords|ProcessFetchPartition)$`)

// unboundedReaders has the files that make these calls themselves, each with its reason.
var unboundedReaders = map[string]string{
	"apps/bench/bench.go":                  "it measures a plain consumer",
	"apps/connect/worker/task/coverage.go": "it fetches one batch",
	"internal/client/fetch/picker.go":      "it decodes one batch",
	"internal/client/share/wire.go":        "it must decode the jobs that it has locked, and asks for few",
	"sdk/admin/first_time.go":              "it decodes one batch of limited size",
	"sdk/admin/hot_sample.go":              "it decodes one batch of limited size",
	"internal/history/requests_values.go":  "it decodes the requests of a test",
}

// TestReadersCountDecodedBytes keeps new readers from decoding a fetch of any size at once.
func TestReadersCountDecodedBytes(t *testing.T) {
	exempt := regexp.MustCompile(`_test\.go$|^(sim|tests|examples|internal/client/bounded)/`)
	found := map[string]bool{}
	eachSource(t, func(path string, file *ast.File, _ *token.FileSet) {
		if exempt.MatchString(path) {
			return
		}
		for node := range ast.Preorder(file) {
			if s, ok := node.(*ast.SelectorExpr); ok && decodes.MatchString(s.Sel.Name) {
				found[path] = true
			}
		}
		if found[path] && unboundedReaders[path] == "" {
			t.Errorf("%s decodes fetches without a bound: use polling.Poller, logscan or bounded.Reader", path)
		}
	})
	for path := range unboundedReaders {
		if !found[path] {
			t.Errorf("%s decodes no fetches any more: remove it from unboundedReaders", path)
		}
	}
}
