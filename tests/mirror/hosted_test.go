//go:build integration

package mirror

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestHostedSourceWithoutOptionalAPIs(t *testing.T) {
	few := map[kmsg.Key]int16{kmsg.Metadata: 5, kmsg.Fetch: 6, kmsg.ListOffsets: 2, kmsg.ListGroups: 1,
		kmsg.OffsetFetch: 3, kmsg.FindCoordinator: 1, kmsg.DescribeGroups: 1}
	for key := kmsg.CreateTopics; key <= kmsg.MaxKey; key++ {
		few[key] = -1
	}
	t.Parallel()
	t.Run("only those of consumers", func(t *testing.T) {
		west := moveFromHosted(t, few, "DescribeAcls", "DescribeConfigs", "Topic IDs", "cluster ID")
		admin := west.admin()
		defer admin.Close()
		described, err := admin.DescribeTopicConfigs(west.bounded(), "orders")
		west.must(err)
		for _, c := range described[0].Configs {
			west.must(unless(c.Key != "retention.ms" || c.MaybeValue() == "-1", "retention.ms=%s", c.MaybeValue()))
		}
	})
	t.Run("new requests without topic IDs", func(t *testing.T) {
		long.Skip(t)
		moveFromHosted(t, map[kmsg.Key]int16{kmsg.Metadata: 9, kmsg.ListGroups: 3}, "Topic IDs")
	})
}

func moveFromHosted(t *testing.T, highest map[kmsg.Key]int16, notes ...string) *region {
	east, west := newPair(t)
	east.fill("orders", 20)
	east.commit("idle", "orders", 5)
	member, _ := east.join("busy", "orders", 7)
	defer member.Close()
	plan := west.mirror(&region{bootstrap: (&hostedKafka{highest: highest}).before(east)})
	for _, note := range notes {
		west.must(unless(strings.Contains(fmt.Sprint(plan.LeftBehind), note), "%q lacks %s", plan.LeftBehind, note))
	}
	west.awaitCopy(east, "orders")
	west.awaitOffset("idle", "orders", 5)
	west.troupe("mirror", "verify", "m")
	west.promote("--group", "idle")
	west.promote()
	west.awaitGroup("busy", protocol.MirrorCopying)
	west.write("orders", 0, "here", 1)
	return west
}

// newRegionWith returns a cluster with a node for each list of variables.
func newRegionWith(t *testing.T, variables [][]string, settings ...string) *region {
	var places []broker.Place
	for _, env := range variables {
		places = append(places, broker.Place{Data: t.TempDir(), Env: env})
	}
	c := broker.NewCluster(t, places, append(settings, "journal.file.bytes=1048576", "journal.files=2",
		"offsets.topic.num.partitions=2", "min.insync.replicas=1")...)
	return &region{Cluster: c, t: t, bootstrap: strings.Join(c.Addrs(), ",")}
}

func TestHostedIAMLogins(t *testing.T) {
	t.Parallel()
	const role, classes = "arn:aws:iam::123456789012:role/mirror", "software.amazon.msk.auth.iam."
	east := newRegion(t, 1)
	east.fill("orders", 3)
	variables := []string{"AWS_ACCESS_KEY_ID=OWN", "AWS_SECRET_ACCESS_KEY=secret-OWN", "AWS_SESSION_TOKEN=to+ken/=OWN",
		"AWS_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL_STS=" + newSTS(t), "AWS_PROFILE=",
		"AWS_CONFIG_FILE=" + east.file(""), "AWS_SHARED_CREDENTIALS_FILE=" + east.file("[msk]\naws_access_key_id=P\n"+
			"aws_secret_access_key=secret-P\naws_session_token=to+ken/=P")}
	west := newRegionWith(t, [][]string{variables}, "mirror.aws.hosts=127.0.0.1",
		"mirror.aws.identities=default,profile:msk,"+role)
	fileFor := func(login, options, key string) string {
		msk := &hostedKafka{accepts: func(mechanism, sent string) bool { return iamSigner(mechanism, sent) == key }}
		return east.file("bootstrap.servers=" + msk.before(east) + "\nsecurity.protocol=SASL_PLAINTEXT\n" +
			"sasl.mechanism=" + login + "\nsasl.jaas.config=" + classes + "IAMLoginModule required " + options + ";")
	}
	var file string
	for _, login := range []string{
		"AWS_MSK_IAM\nsasl.client.callback.handler.class=" + classes + "IAMClientCallbackHandler",
		"OAUTHBEARER\nsasl.login.callback.handler.class=" + classes + "IAMOAuthBearerLoginCallbackHandler",
	} {
		for key, options := range map[string]string{
			"OWN": "", "P": `awsProfileName="msk"`,
			"OWN-s-x":   `awsRoleArn="` + role + `" awsRoleSessionName=s awsRoleExternalId=x awsStsRegion=us-west-2`,
			"K-troupe-": `awsRoleArn="` + role + `2" awsRoleAccessKeyId=K awsRoleSecretAccessKey="secret-K"`,
		} {
			file = fileFor(login, options, key)
			west.troupe("mirror", "create", "m", "--from", file, "--dry-run")
			list := broker.Command(t, "topic", "list", "-b", file)
			list.Env = append(list.Env, variables...)
			out, err := list.CombinedOutput()
			west.must(unless(err == nil && bytes.Contains(out, []byte("orders")), "%s: %v\n%s", options, err, out))
		}
		west.refused("refuses the login", "mirror", "create", "m", "--from", fileFor(login, "", "OTHER"))
		west.refused("mirror.aws.identities", "mirror", "create", "m", "--from",
			fileFor(login, "awsProfileName=a", "A"))
	}
	west.mirror(&region{bootstrap: file})
	west.awaitCopy(east, "orders")
}

// withPassword returns a source that accepts the current password, and refers to it.
func withPassword(east *region, reference string, current func() string) *region {
	service := &hostedKafka{accepts: func(_, sent string) bool { return sent == "\x00key\x00"+current() }}
	return &region{bootstrap: east.file("bootstrap.servers=" + service.before(east) + "\nconfig.providers=file,env\n" +
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" + jaas("key", reference))}
}

func TestHostedSecretRotatesAndIsNotStored(t *testing.T) {
	dir := t.TempDir()
	east, west := newPair(t, "mirror.secret.dirs="+dir)
	east.fill("orders", 3)
	var password atomic.Value
	current := func() string { return password.Load().(string) }
	rotate := func(to string) {
		password.Store(to)
		west.must(os.WriteFile(dir+"/source", []byte("password="+to+"\n"), 0o600))
	}
	rotate("hunter2-first")
	source := withPassword(east, "${file:"+dir+"/source:password}", current)
	west.mirror(source)
	west.awaitCopy(east, "orders")
	for setting, text := range map[string]string{"dirs": "${file:" + east.file("x") + "}", "variables": "${env:X}"} {
		other := withPassword(east, text, current)
		west.refused("mirror.secret."+setting, "mirror", "update", "m", "--from", other.bootstrap)
	}

	rotate("hunter2-second")
	east.restart()
	east.write("orders", 0, "later", 2)
	west.awaitCopy(east, "orders")
	west.kill()
	west.must(filepath.WalkDir(west.Node(1).Data, func(path string, _ fs.DirEntry, _ error) error {
		content, _ := os.ReadFile(path) // a directory has none
		return unless(!bytes.Contains(content, []byte("hunter2")), "%s has the password", path)
	}))
	west.must(unless(!strings.Contains(west.Node(1).Log()+west.printed.String(), "hunter2"), "the password is shown"))
}

func TestHostedStatusNamesANodeWithoutTheSecret(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	has := []string{"MIRROR_SECRET_OLD=hunter2"}
	east, west := newRegion(t, 1), newRegionWith(t, [][]string{has, has, has})
	east.create("orders", 3)
	lacking := west.quorumLeader()%3 + 1
	west.mirror(withPassword(east, "${env:MIRROR_SECRET_OLD}", func() string { return "hunter2" }), "--replicas", "1")
	node := west.Node(lacking)
	node.Kill()
	node.Env = nil
	node.Start()
	west.awaitTopic("orders", protocol.MirrorCopying, fmt.Sprintf("node %d cannot log in", lacking))
}
