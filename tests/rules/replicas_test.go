package rules

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// hidesDeletedReplicas has the functions that list replicas without those of deleted topics, each
// with its reason.
var hidesDeletedReplicas = map[string]string{
	"actors/broker.reportLeaderless":                "its remedy is for partitions that clients wait for",
	"actors/controller/metadata.checkDefaultLimits": "limits apply to topics that clients can use",
	"transport/kafka.status":                        "an unfinished restore is never kept",
}

// A deleted topic is a stored topic, so code that looks at replicas walks Image.StoredTopics.
func TestListsOfReplicasIncludeDeletedTopics(t *testing.T) {
	found := map[string]bool{}
	eachGoFile(t, func(folder string, file *ast.File, files *token.FileSet) {
		side, _, _ := strings.Cut(folder, "/")
		if !slices.Contains([]string{"actors", "node", "transport"}, side) {
			return
		}
		for _, d := range file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || !walksLiveReplicas(f) {
				continue
			}
			name := folder + "." + f.Name.Name
			found[name] = true
			if hidesDeletedReplicas[name] == "" {
				t.Errorf("%s: %s leaves out deleted topics: use StoredTopics, or list it with its reason",
					files.Position(f.Pos()), name)
			}
		}
	})
	for name := range hidesDeletedReplicas {
		if !found[name] {
			t.Errorf("%s needs no exception", name)
		}
	}
}

func walksLiveReplicas(f *ast.FuncDecl) (walks bool) {
	ast.Inspect(f, func(n ast.Node) bool {
		if loop, ok := n.(*ast.RangeStmt); ok && selects(loop.X, "Topics") {
			_, isCall := loop.X.(*ast.CallExpr)
			walks = walks || (isCall && selects(loop.Body, "Replicas", "IsReplica", "ISR", "InSync", "Reassigning"))
		}
		return !walks
	})
	return walks
}

// selects reports whether code uses a field or method with one of the names.
func selects(code ast.Node, names ...string) (found bool) {
	ast.Inspect(code, func(n ast.Node) bool {
		s, ok := n.(*ast.SelectorExpr)
		found = found || (ok && slices.Contains(names, s.Sel.Name))
		return !found
	})
	return found
}
