package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk"
)

// brokerTimeout is how long one broker has for a login.
const brokerTimeout = 5 * time.Second

// kafkaUsers checks passwords by a login at the worker's brokers.
type kafkaUsers struct {
	// options have the worker's brokers and encryption, but not its login.
	options []kgo.Opt
	// mechanisms are those of the brokers that take a password.
	mechanisms atomic.Pointer[[]string]
	// seed is the index of the broker that is asked first.
	seed atomic.Int64
	// accepted has the index of the mechanism with which each user has logged in. It is tried first,
	// since brokers log and delay every failure.
	accepted sync.Map
}

func newKafkaUsers(ctx context.Context, client *sdk.Client) (*kafkaUsers, error) {
	own := link.ClientOf(client).Kafka()
	seeds, _ := own.OptValue(kgo.SeedBrokers).([]string)
	dial, _ := own.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	if len(seeds) == 0 || dial == nil {
		return nil, errors.New("--rest-kafka-logins: the client's connection to the brokers is unknown")
	}
	k := &kafkaUsers{options: []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(dial), kgo.ClientID("troupe-connect-login"),
		kgo.DisableClientMetrics()}}
	offered, err := k.askMechanisms(ctx)
	if err != nil {
		return nil, fmt.Errorf("--rest-kafka-logins: the brokers do not report their logins: %w", err)
	}
	if len(offered) == 0 {
		return nil, errors.New("--rest-kafka-logins: the brokers take no passwords at this address: " +
			"connect the worker to a listener with SCRAM or PLAIN, or use --rest-users")
	}
	k.mechanisms.Store(&offered)
	return k, nil
}

func (k *kafkaUsers) askMechanisms(ctx context.Context) (offered []string, err error) {
	err = k.ask(ctx, nil, func(ctx context.Context, seed *kgo.Broker) error {
		response, err := (&kmsg.SASLHandshakeRequest{Mechanism: "SCRAM-SHA-512"}).RequestWith(ctx, seed)
		if err == nil && response.ErrorCode != kerr.IllegalSaslState.Code {
			offered = slices.DeleteFunc([]string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"},
				func(name string) bool { return !slices.Contains(response.SupportedMechanisms, name) })
		}
		return err
	})
	return offered, err
}

// ask calls request for one broker after the other, until one answers or refuses the login.
func (k *kafkaUsers) ask(ctx context.Context, login []sasl.Mechanism, request func(context.Context, *kgo.Broker) error) error {
	kafka, err := kgo.NewClient(append(slices.Clip(k.options), kgo.SASL(login...), kgo.WithContext(ctx))...)
	if err != nil {
		return err
	}
	defer kafka.Close()
	seeds, first := kafka.SeedBrokers(), int(k.seed.Load())
	for i := 0; i < len(seeds) && ctx.Err() == nil; i++ {
		ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
		err = request(ctx, seeds[(first+i)%len(seeds)])
		cancel()
		if err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) {
			return err
		}
		k.seed.Store(int64((first + i + 1) % len(seeds)))
	}
	return cmp.Or(err, ctx.Err())
}

// check returns a user's rights on the cluster. Brokers may have restarted with other mechanisms.
func (k *kafkaUsers) check(ctx context.Context, name, password string) (rights, error) {
	known := *k.mechanisms.Load()
	granted, err := k.logIn(ctx, known, name, password)
	if errors.Is(err, errWrongPassword) || errors.Is(err, kerr.UnsupportedSaslMechanism) {
		offered, _ := k.askMechanisms(ctx) // without an answer, the refusal stands
		if len(offered) > 0 && !slices.Equal(offered, known) {
			k.mechanisms.Store(&offered)
			return k.logIn(ctx, offered, name, password)
		}
	}
	return granted, err
}

// logIn tries each mechanism, because a user may have a password for only one.
func (k *kafkaUsers) logIn(ctx context.Context, offered []string, name, password string) (granted rights, err error) {
	last, _ := k.accepted.Load(name)
	first, _ := last.(int)
	for i := range offered {
		index := (first + i) % len(offered)
		login := []sasl.Mechanism{newMechanism(offered[index], name, password)}
		err = k.ask(ctx, login, func(ctx context.Context, seed *kgo.Broker) error {
			request := kmsg.NewPtrDescribeClusterRequest()
			request.IncludeClusterAuthorizedOperations = true
			response, err := request.RequestWith(ctx, seed)
			if err != nil || response.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
				return err
			}
			allows := func(operation kmsg.ACLOperation) bool {
				return response.ClusterAuthorizedOperations&(1<<operation) != 0
			}
			granted = rights{mayRead: allows(kmsg.ACLOperationDescribe), mayChange: allows(kmsg.ACLOperationAlter)}
			return kerr.ErrorForCode(response.ErrorCode)
		})
		if err == nil {
			k.accepted.Store(name, index)
		}
		if !errors.Is(err, kerr.SaslAuthenticationFailed) {
			return granted, err
		}
	}
	return rights{}, errWrongPassword
}

func newMechanism(mechanism, name, password string) sasl.Mechanism {
	switch mechanism {
	case "SCRAM-SHA-512":
		return scram.Auth{User: name, Pass: password}.AsSha512Mechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: name, Pass: password}.AsSha256Mechanism()
	}
	return plain.Auth{User: name, Pass: password}.AsMechanism()
}
