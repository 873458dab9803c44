package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func inFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestPropertiesOfDifferentEditors reads the same content as different editors save it.
func TestPropertiesOfDifferentEditors(t *testing.T) {
	for name, content := range map[string]string{
		"unix":                  "log.cleanup.policy=compact,\\\n   delete\nnum.partitions=3\n",
		"windows":               "log.cleanup.policy=compact,\\\r\n   delete\r\nnum.partitions=3\r\n",
		"old mac":               "log.cleanup.policy=compact,\\\r\tdelete\rnum.partitions=3",
		"byte-order mark":       "\xef\xbb\xbflog.cleanup.policy: compact,delete\nnum.partitions 3",
		"comment that goes on":  "# a comment \\\nlog.cleanup.policy=compact,delete\n! another\\\nnum.partitions=3\n",
		"backslash at the end":  "log.cleanup.policy=compact,delete\nnum.partitions=3\\",
		"blanks and escapes":    "\n  log.cleanup.policy\t=  compact , delete  \nnum\\u002epartitions = 3 \n",
		"a comment in Latin-1":  "# gr\xfcn\nlog.cleanup.policy=compact,delete\nnum.partitions=3",
		"the same thing twice":  "num.partitions=7\nlog.cleanup.policy=compact,delete\nnum.partitions=3",
		"a setting of a plugin": "com.example.auth.url=http://localhost\nlog.cleanup.policy=compact,delete\nnum.partitions=3",
	} {
		c, err := Load(Sources{File: inFile(t, "server.properties", content)})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if l := c.Layers(); l.Text("log.cleanup.policy") != "compact,delete" || l.Number("num.partitions") != 3 {
			t.Errorf("%s: log.cleanup.policy=%s, num.partitions=%d", name, l.Text("log.cleanup.policy"), l.Number("num.partitions"))
		}
	}
}

func TestRefusalsNameTheLine(t *testing.T) {
	for _, c := range []struct{ file, content, want string }{
		{"a.properties", "\nnum.partitions=many\n", "FILE, line 2: Invalid value many for configuration num.partitions: Not a number of type INT"},
		{"a.properties", "num.partitions=3 # three\n", "FILE, line 1: Invalid value 3 # three for configuration num.partitions: Not a number of type INT (a comment has a line of its own)"},
		{"a.properties", "# x\n\\\n\nretention.ms=5", "FILE, line 4: there is no setting retention.ms: is log.retention.ms meant?"},
		{"a.properties", "log.dirs=/a,\\\r\n/b\r\nlisteners=SSL://:9092", "FILE, line 1: log.dirs=/a,/b: Troupe keeps its data in one directory: name one"},
		{"a.properties", "node.id=1\nlisteners=SSL://:9092", "FILE, line 2: listeners: SSL encrypts connections and has no certificate: set ssl.keystore.location to a file with the broker's key and certificate (PEM, PKCS12 or JKS)"},
		{"a.properties", "log.dirs=${file:/etc/x:dir}", "FILE, line 1: log.dirs: ${file:/etc/x:dir}: open /etc/x: no such file or directory"},
		{"a.properties", "process.roles = controller", "FILE, line 1: process.roles=controller: every node of Troupe is a broker too: start no process for a controller alone, and write broker,controller"},
		{"a.properties", "a=1\nlog.dirs=/gr\xfcn", "FILE, line 2: it is not UTF-8: save the file as UTF-8"},
		{"a.properties", "\xff\xfen\x00o\x00", "FILE: it is UTF-16: save it as UTF-8"},
		{"a.properties", "n\x00o\x00", "FILE: it is UTF-16: save it as UTF-8"},
		{"a.yaml", "log:\n  retention:\n    hour: 1", "FILE, line 3: there is no setting log.retention.hour: is log.retention.hours meant?"},
		{"a.yaml", "log.dirs: /gr\xfcn", "FILE: it is not UTF-8: save the file as UTF-8"},
		{"a.yaml", "services:\n  kafka:\n    image: apache/kafka", "FILE, line 1: it is a compose file: its KAFKA_ variables hold in the environment of troupe server"},
		{"a.yaml", "- 1", `FILE, line 1: names with values are expected, as in "num.partitions: 3"`},
	} {
		path := inFile(t, c.file, c.content)
		_, err := Load(Sources{File: path})
		if want := strings.ReplaceAll(c.want, "FILE", path); err == nil || err.Error() != want {
			t.Errorf("%q:\ngot  %v\nwant %s", c.content, err, want)
		}
	}
}

// TestMissingProtectionIsReported checks that a setting that protects in Kafka, and has no effect
// here, is always reported.
func TestMissingProtectionIsReported(t *testing.T) {
	for _, line := range []string{"create.topic.policy.class.name=a.B", "alter.config.policy.class.name=a.B", "client.quota.callback.class=a.B",
		"remote.log.storage.system.enable=true", "transaction.two.phase.commit.enable=true", "zookeeper.connect=localhost:2181"} {
		name, _, _ := strings.Cut(line, "=")
		c, err := Load(Sources{File: inFile(t, "server.properties", line)})
		if err == nil && !strings.Contains(strings.Join(c.Notes, "\n"), name) || err != nil && !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
