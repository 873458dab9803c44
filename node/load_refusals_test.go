package node

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestAFileShowsAllItsMistakesInOrder(t *testing.T) {
	for _, c := range [][3]string{
		{"a.properties", "num.partitions=many\nlog.retention.ms=1\nauto.create.topics.enable=maybe\n",
			`^\S+, line 1: .*num.partitions.*\n\S+, line 3: .*auto.create.topics.enable.*$`},
		{"a.yaml", "num.partitions: 3\nlog.retention.ms:\u00a01000\nlog.level: info\n", `line 2: there is a no-break space`},
		{"b.yaml", "num.partitions:\u00a03\n", `line 1: there is a no-break space`},
	} {
		path := filepath.Join(t.TempDir(), c[0])
		if err := os.WriteFile(path, []byte(c[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(Sources{File: path}); !regexp.MustCompile(c[2]).MatchString(fmt.Sprint(err)) {
			t.Errorf("%s gives %v", c[0], err)
		}
	}
}
