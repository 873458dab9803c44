package node

import (
	"encoding/base64"
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestDeletingAUserEndsItsAccess(t *testing.T) {
	n := startWithAllPorts(t, "SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.sasl_plaintext.sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN",
		"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config="+scramAdmin,
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule required user_anna="listed";`,
		"delegation.token.secret.key=shared", "changed.password.disconnect.enable=false")
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka()),
		kgo.SASL(scram.Auth{User: "admin", Pass: "first"}.AsSha512Mechanism())))
	defer client.Close()
	admin := kadm.NewClient(client)
	must[kadm.CreateTopicResponse](t)(admin.CreateTopic(t.Context(), 1, 1, nil, "orders"))
	set := func(user string) {
		change := kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}
		all, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{change})
		if err != nil || all.Error() != nil {
			t.Fatal(err, all.Error())
		}
	}
	logIn := func(user string) *openConnection {
		return newOpenConnection(t, n.Kafka(), nil).logIn(t, scram.Auth{User: user, Pass: "secret"}.AsSha512Mechanism())
	}
	produce := func() int64 {
		return must[*kgo.Record](t)(client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).First()).Offset
	}
	set("ben")
	bystander := logIn("ben")
	for _, isAddedAgain := range []bool{true, true, false} {
		set("anna")
		open := map[string]*openConnection{"SCRAM": logIn("anna")}
		created := must[kmsg.Response](t)(open["SCRAM"].kafka(&kmsg.CreateDelegationTokenRequest{Version: 1}))
		token := created.(*kmsg.CreateDelegationTokenResponse)
		byToken := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
		open["token"] = newOpenConnection(t, n.Kafka(), nil).logIn(t, byToken.AsSha512Mechanism())
		listed := plain.Auth{User: "anna", Pass: "listed"}
		open["PLAIN"] = newOpenConnection(t, n.Kafka(), nil).logIn(t, listed.AsMechanism())
		waiting := logIn("anna")
		end := []kmsg.FetchRequestTopicPartition{{FetchOffset: produce() + 1, PartitionMaxBytes: 1000}}
		fetch := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxWaitMillis: 30_000, MinBytes: 1, MaxBytes: 1000,
			Topics: []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: end}}}
		must[int](t)(waiting.Write(new(kmsg.RequestFormatter).AppendRequest(nil, fetch, 1)))

		set("anna") // the new salt makes it another password
		for way, c := range open {
			if err := c.use("Kafka", ""); err != nil {
				t.Fatalf("%s after a change of the password: %v", way, err)
			}
		}
		others := map[string]*openConnection{}
		for _, port := range []string{"NATS", "HTTP", "registry"} {
			others[port] = connectTo(t, n, port, "anna:secret", nil)
		}
		open["own deletion"] = logIn("anna")
		deleted := must[kmsg.Response](t)(open["own deletion"].kafka(&kmsg.AlterUserSCRAMCredentialsRequest{
			Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "anna", Mechanism: 2}}}))
		result := deleted.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0]
		if result.ErrorCode != 0 || *result.ErrorMessage != message.ConfiguredPasswordStays {
			t.Fatalf("the deletion: %+v", result)
		}
		if isAddedAgain {
			set("anna")
		}
		produce()
		if _, err := waiting.in.ReadByte(); !errors.Is(err, io.EOF) {
			t.Errorf("a waiting fetch ends with %v", err)
		}
		for way, c := range open {
			if c.use("Kafka", "") == nil {
				t.Errorf("%s is still served; added again: %t", way, isAddedAgain)
			}
		}
		for port, c := range others {
			if port == "NATS" || !isAddedAgain { // each HTTP request is a new login
				c.awaitRefusal(t, port, "anna:secret")
			}
		}
	}
	if err := bystander.use("Kafka", ""); err != nil {
		t.Errorf("another user: %v", err)
	}
}
