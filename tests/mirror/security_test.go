//go:build integration

package mirror

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
)

const adminPassword = "of-the-administrator"

func jaas(user, password string) string {
	return fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", user, password)
}

// newSecureRegion returns one with SASL and ACLs, whose clients are the administrator's.
func newSecureRegion(t *testing.T) *region {
	t.Helper()
	r := newRegion(t, 1, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"authorizer.class.name=acl", "super.users=User:admin", jaas("admin", adminPassword), "log.level=debug")
	r.bootstrap = r.as("admin", adminPassword).bootstrap
	r.login = []kgo.Opt{kgo.SASL(scram.Auth{User: "admin", Pass: adminPassword}.AsSha512Mechanism())}
	return r
}

func (r *region) file(content string) string {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), "client.properties")
	r.must(os.WriteFile(path, []byte(content+"\n"), 0o600))
	return path
}

// as returns the region for the commands of a user.
func (r *region) as(user, password string) *region {
	properties := "bootstrap.servers=" + r.Node(1).Addr + "\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n" + jaas(user, password)
	return &region{Cluster: r.Cluster, t: r.t, bootstrap: r.file(properties)}
}

func (r *region) addUser(user, password string) *region {
	r.t.Helper()
	r.troupe("user", "add", user, "--new-password-file", r.file(password))
	return r.as(user, password)
}

// allowCopying gives the user copier the rights that the manual names.
func (r *region) allowCopying() {
	r.t.Helper()
	r.troupe("acl", "allow", "copier", "read,describe-configs", "topic", "*")
	r.troupe("acl", "allow", "copier", "describe", "group", "*")
	r.troupe("acl", "allow", "copier", "describe", "cluster")
}

// awaitRights waits until the user anna has exactly these ACLs on topics, as topic:OPERATION.
func (r *region) awaitRights(want ...string) {
	r.t.Helper()
	admin := r.admin()
	defer admin.Close()
	r.eventually(func() error {
		filter := kadm.NewACLs().Topics().Allow("User:anna").AllowHosts().Operations().ResourcePatternType(kadm.ACLPatternAny)
		results, err := admin.DescribeACLs(r.bounded(), filter)
		var got []string
		for _, result := range results {
			for _, a := range result.Described {
				got = append(got, fmt.Sprintf("%s:%s", a.Name, a.Operation))
			}
		}
		slices.Sort(got)
		return unless(err == nil && slices.Equal(got, want), "anna has %v, want %v: %v", got, want, err)
	})
}

func TestACLsAreFollowedWithRightsToReadAndDescribe(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newSecureRegion(t), newSecureRegion(t)
	for _, topic := range []string{"excluded", "invoices", "orders"} {
		east.fill(topic, 10)
		east.troupe("acl", "allow", "anna", "read", "topic", topic)
	}
	east.commit("billing", "orders", 4)
	copier := east.addUser("copier", "of-the-copier")
	east.troupe("acl", "allow", "copier", "describe", "topic", "orders")
	for _, missing := range []string{"Read on the topic orders", "DescribeConfigs on the topic orders", "Describe on the cluster"} {
		west.refused(missing, "mirror", "create", "m", "--from", copier.bootstrap, "--dry-run")
	}
	east.troupe("acl", "allow", "copier", "describe", "cluster")
	west.refused("Describe on the group billing", "mirror", "create", "m", "--from", copier.bootstrap)
	east.allowCopying()

	west.mirror(copier, "--skip-acls", "--topics", "orders")
	west.awaitCopy(east, "orders")
	west.awaitRights()
	west.troupe("mirror", "delete", "m", "--with-topics", "--yes")

	west.troupe("acl", "allow", "anna", "read", "topic", "own")
	east.addUser("ben", "a-long-password")
	plan := west.mirror(copier, "--exclude-topics", "excluded")
	if !strings.Contains(strings.Join(plan.LeftBehind, " "), "passwords of the user ben:") {
		t.Errorf("the plan does not report the passwords: %+v", plan)
	}
	west.awaitRights("invoices:READ", "orders:READ", "own:READ")
	west.awaitCopy(east, "orders", "invoices")
	west.awaitOffset("billing", "orders", 4)
	west.promote("--topic", "invoices")

	east.troupe("acl", "remove", "anna", "read", "topic", "invoices")
	east.troupe("acl", "remove", "anna", "read", "topic", "orders")
	east.troupe("acl", "allow", "anna", "write", "topic", "orders")
	west.awaitRights("invoices:READ", "orders:WRITE", "own:READ")
}

func TestCredentialsAreUpdatedAndNeverShown(t *testing.T) {
	t.Parallel()
	const first, second, wrong = "first-5ecret", "second-5ecret", "wrong-5ecret"
	east, west := newSecureRegion(t), newSecureRegion(t)
	east.fill("orders", 10)
	copier := east.addUser("copier", first)
	east.allowCopying()
	west.refused("refuses the login", "mirror", "create", "m", "--from", east.as("copier", wrong).bootstrap)

	watcher := west.addUser("watcher", "of-the-watcher")
	watcher.refused("CLUSTER_AUTHORIZATION_FAILED", "mirror", "list")
	west.troupe("acl", "allow", "watcher", "describe", "cluster")
	watcher.refused("CLUSTER_AUTHORIZATION_FAILED", "mirror", "create", "m", "--from", copier.bootstrap)
	west.troupe("mirror", "create", "m", "--from", copier.bootstrap)
	watcher.troupe("mirror", "status", "m")
	watcher.refused("CLUSTER_AUTHORIZATION_FAILED", "mirror", "failover", "m", "--yes")
	west.awaitCopy(east, "orders")

	east.troupe("user", "password", "copier", "--new-password-file", east.file(second))
	east.restart()
	east.write("orders", 0, "more", 5)
	west.awaitStatus("the refused login", func(s protocol.MirrorStatus) bool { return strings.Contains(s.SourceError, "SASL") })
	west.refused("refuses the login", "mirror", "update", "m", "--from", east.as("copier", wrong).bootstrap)
	west.refused("cluster", "mirror", "update", "m", "--from", west.bootstrap)
	west.troupe("mirror", "update", "m", "--from", east.as("copier", second).bootstrap)
	west.awaitCopy(east, "orders")

	for _, command := range [][]string{{"mirror", "list"}, {"mirror", "status", "m"}, {"mirror", "verify", "m"}, {"topic", "describe", "orders"}} {
		west.troupe(command...)
		west.troupe(append(command, "--json")...)
	}
	shown := west.printed.String() + watcher.printed.String() + west.Node(1).Log() + east.Node(1).Log() + west.metrics()
	for _, secret := range []string{first, second, wrong} {
		if strings.Contains(shown, secret) || strings.Contains(shown, base64.RawStdEncoding.EncodeToString([]byte(secret))) {
			t.Errorf("an output or a log has the password %s", secret)
		}
	}
}

func (r *region) metrics() string {
	r.t.Helper()
	q, err := http.NewRequestWithContext(r.bounded(), http.MethodGet, "http://"+r.Node(1).HTTP+"/metrics", nil)
	r.must(err)
	response, err := http.DefaultClient.Do(q)
	r.must(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	r.must(err)
	r.must(unless(response.StatusCode == http.StatusOK, "the metrics are refused: %s", body))
	return string(body)
}
