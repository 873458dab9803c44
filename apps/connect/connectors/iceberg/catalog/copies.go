package catalog

import (
	"cmp"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// CopyName returns the name of a synced table's copy. namespace is the sink's setting, or empty.
func CopyName(source tablesync.Name, namespace string, isDirectory bool) (Name, error) {
	n := Name{Table: source.InMySQL()}
	if namespace := strings.TrimSpace(namespace); namespace != "" {
		n.Namespace = strings.Split(namespace, ".")
	} else if !isDirectory {
		n = Name{Namespace: []string{source.Schema}, Table: source.Table}
	}
	if isDirectory {
		return n, cmp.Or(n.check(), checkNesting(n.parts()))
	}
	return n, n.check()
}
