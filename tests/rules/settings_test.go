package rules

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// settingTables matches the files that name settings without using them.
var settingTables = regexp.MustCompile(`^actors/message/setting/(table_.*|pairs|group|level)\.go$`)

// product matches the folders of the broker itself.
var product = regexp.MustCompile(`^(actors|node|persistence|transport)\b`)

// composedNames matches settings that the code uses, but whose names it composes at run time, has
// as constants, or reads as a client.
var composedNames = regexp.MustCompile(`^(offsets\.topic|transaction\.state\.log)\.(num\.partitions|replication\.factor|segment\.bytes|min\.isr)$` +
	`|^(group\.consumer\.(min|max)|consumer)\.(session\.timeout|heartbeat\.interval)\.ms$|^` + regexp.QuoteMeta(setting.CordonedDirs) + `$` +
	`|^deletion\.protection$|^origin\.topics$|^feature\.level\.hold$|^safeguards\.enable$` +
	`|^share\.(delay|header|priority\.out|retention\.letters)\.` +
	`|^errors\.deadletterqueue\.|^node\.probation\.|^deleted\.(topic|user)\.|^mirror\.(secret|aws)\.` +
	`|^sasl\.oauthbearer\.groups\.|^changed\.password\.|^mirror\.login\.encryption\.` +
	`|^(min\.insync|preferred)\.racks$|^rack\.repair\.enable$|^(auto\.)?balance\.|^backup\.last$|^` + regexp.QuoteMeta(setting.RemoteURL) + `$`)

// TestNoEffectMarksUnusedSettings checks that NoEffect is set on exactly those settings that the
// code does not use. It shows operators that a setting changes nothing. A setting is used if its
// name is in the code, or if it is the default of a setting that is used.
func TestNoEffectMarksUnusedSettings(t *testing.T) {
	named := map[string]bool{}
	for _, s := range shares.Node {
		named[s.Setting] = true
	}
	eachGoFile(t, func(folder string, file *ast.File, files *token.FileSet) {
		path := filepath.ToSlash(files.Position(file.Pos()).Filename)
		if !product.MatchString(folder) && path != "cmd/troupe/console_node.go" || settingTables.MatchString(path) {
			return
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
				text, _ := strconv.Unquote(l.Value)
				named[text] = true
			}
			return true
		})
	})
	// The broker's settings come last: they are the defaults of the others.
	scopes := []setting.Scope{setting.OfTopic, setting.OfGroup, setting.OfMetrics, setting.OfBroker}
	for _, scope := range scopes {
		for _, s := range setting.All(scope) {
			used := named[s.Name] || composedNames.MatchString(s.Name)
			for _, other := range s.Synonyms {
				named[other.Name] = named[other.Name] || used
			}
			if used == s.NoEffect {
				t.Errorf("%s setting %s: NoEffect is %v, and used in the code is %v", scope, s.Name, s.NoEffect, used)
			}
		}
	}
}
