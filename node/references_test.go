package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const filedPassword = `hun"ter;${env:HOME}`

// secretsFile returns a file with the properties password and partitions.
func secretsFile(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "secrets.properties")
	if err := os.WriteFile(path, []byte("password="+filedPassword+"\npartitions=7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// adminOf returns a client of a node.
func adminOf(t *testing.T, n *Node, options ...kgo.Opt) *kadm.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(n.Kafka()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return kadm.NewClient(client)
}

func TestSettingsComeFromFilesAndStaySecret(t *testing.T) {
	file, log := secretsFile(t), &lines{}
	n := must[*Node](t)(Start(configured(t, t.TempDir(), "config.providers=vault",
		"config.providers.vault.class=org.apache.kafka.common.config.provider.FileConfigProvider",
		"num.partitions=${vault:"+file+":partitions}", "listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config="+
			`PlainLoginModule required user_anna="${vault:`+file+`:password}";`), log))
	defer n.Close()
	admin := adminOf(t, n, kgo.SASL(plain.Auth{User: "anna", Pass: filedPassword}.AsMechanism()))
	for _, name := range []string{"log.cleanup.policy", "preferred.racks"} {
		change := []kadm.AlterConfig{{Name: name, Value: new("${file:" + file + ":password}")}}
		refusal := must[kadm.AlterConfigsResponses](t)(admin.AlterBrokerConfigs(t.Context(), change))[0]
		if refusal.Err == nil || !strings.Contains(refusal.ErrMessage, "only be used in a node's own configuration") {
			t.Errorf("a client's reference in %s gives %+v", name, refusal)
		}
	}
	shown := ""
	for _, c := range must[kadm.ResourceConfigs](t)(admin.DescribeBrokerConfigs(t.Context(), 1))[0].Configs {
		shown += fmt.Sprintf("%s=%s\n", c.Key, c.MaybeValue())
	}
	n.Close()
	if !strings.Contains(shown, "\nnum.partitions=7\n") || strings.Contains(shown+log.String(), "ter;") {
		t.Errorf("want 7 partitions and no password:\n%s\n%s", shown, log)
	}
}

func TestReferencesInAFileAreChecked(t *testing.T) {
	file := secretsFile(t)
	t.Setenv("RACK_OF_THE_TEST", "east")
	for _, c := range []struct {
		text   string
		status Status
		note   string
	}{
		{"num.partitions=${file:FILE:partitions}", Used, ""},
		{"broker.rack=${env:RACK_OF_THE_TEST}", Used, ""},
		{"config.providers=file", Used, ""},
		{"num.partitions=${file:FILE:password}", Wrong, "Invalid value [hidden] for"},
		{"log.cleanup.policy=${file:FILE}", Wrong, "Invalid value [hidden] for"},
		{"num.partitions=${file:FILE:other}", Wrong, "no such property"},
		{"broker.rack=${env:NO_RACK_OF_THE_TEST}", Wrong, "the variable is not set"},
		{"broker.rack=${file:FILE:partitions}\nconfig.providers=env", Wrong, "missing in config.providers"},
		// Release 0.6.0 has accepted these as plain text.
		{"broker.rack=${a.b:c}", Used, ""},
		{"zookeeper.ssl.keystore.password=${file:FILE.missing:password}", Ignored, "Kafka only"},
	} {
		path := filepath.Join(t.TempDir(), "server.properties")
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(c.text, "FILE", file)), 0o600); err != nil {
			t.Fatal(err)
		}
		got := must[[]Finding](t)(CheckFile(path))[0]
		if got.Status != c.status || !strings.Contains(got.Note, c.note) {
			t.Errorf("%s: %+v", c.text, got)
		}
		_, err := Load(Sources{File: path})
		if (err != nil) != (c.status == Wrong) || strings.Contains(fmt.Sprint(err), "ter;") {
			t.Errorf("%s: the start gives %v", c.text, err)
		}
	}
}
