package security

import (
	"context"
	"errors"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/internal/client/blocks"
)

// Mechanisms returns the SASL mechanisms of a client's listener. It asks with the client's own,
// since brokers log the request for one that they lack as a failed login.
func Mechanisms(ctx context.Context, like *kgo.Client) ([]string, error) {
	own, _ := like.OptValue(kgo.SASL).([]sasl.Mechanism)
	if len(own) == 0 {
		return nil, nil
	}
	client, err := clientLike(like)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for _, seed := range client.SeedBrokers() {
		var response *kmsg.SASLHandshakeResponse
		response, err = (&kmsg.SASLHandshakeRequest{Mechanism: own[0].Name()}).RequestWith(ctx, seed)
		if err == nil {
			return response.SupportedMechanisms, nil
		}
	}
	return nil, err
}

// clientLike returns a client of the same listener, without its login.
func clientLike(like *kgo.Client, more ...kgo.Opt) (*kgo.Client, error) {
	seeds, _ := like.OptValue(kgo.SeedBrokers).([]string)
	dial, _ := like.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	return kgo.NewClient(append(more, kgo.SeedBrokers(seeds...), kgo.Dialer(dial),
		kgo.ClientID("troupe-password-check"), kgo.DisableClientMetrics())...)
}

// HasPassword logs in with SCRAM on the listener of a client, which must have the mechanism. No
// request can read a password.
func HasPassword(ctx context.Context, like *kgo.Client, user, mechanism, password string) (bool, error) {
	login := scram.Auth.AsSha512Mechanism
	if mechanism == mechanismName(kadm.ScramSha256) {
		login = scram.Auth.AsSha256Mechanism
	}
	client, err := clientLike(like, kgo.SASL(login(scram.Auth{User: user, Pass: password})))
	if err != nil {
		return false, err
	}
	defer client.Close()
	for _, seed := range client.SeedBrokers() {
		_, err = seed.Request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
		if err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) {
			return err == nil || blocks.IsRefusal(err), nil // only the right password reveals a block
		}
	}
	return false, err
}

// OwnPrincipal returns that of a client with a name and a password. It is empty for others, since
// only the broker knows how it maps tokens and certificates.
func OwnPrincipal(ctx context.Context, client *kgo.Client) string {
	own, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
	if len(own) == 0 || (own[0].Name() != "PLAIN" && !strings.HasPrefix(own[0].Name(), "SCRAM-")) {
		return ""
	}
	_, first, err := own[0].Authenticate(ctx, "") // it only builds the first message
	if err != nil {
		return ""
	}
	if parts := strings.Split(string(first), "\x00"); len(parts) == 3 {
		return "User:" + parts[1]
	}
	parts := strings.Split(string(first), ",")
	if len(parts) != 4 { // a delegation token has an extension
		return ""
	}
	return "User:" + strings.NewReplacer("=2C", ",", "=3D", "=").Replace(strings.TrimPrefix(parts[2], "n="))
}
