// Java and OpenSSL accept certificates with a negative serial number, and older tools made them.
//go:debug x509negativeserial=1

package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
)

// loginFlags are the flags for encryption and authentication. They stand for properties of Kafka's
// clients, and package sdk checks them.
type loginFlags struct {
	config    string // a client.properties file
	tls       bool
	ca        string
	cert      string
	key       string
	user      string
	mechanism string
	password  passwordSource
	token     tokenFlags
}

func (l *loginFlags) flags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&l.config, "command-config", "", "a Kafka client properties `file`, as used by Kafka's own tools")
	f.BoolVar(&l.tls, "tls", false, "connect with TLS; implied by the certificate flags")
	f.StringVar(&l.ca, "ca", "", "CA certificate `file` for verifying brokers; defaults to the system's CAs")
	f.StringVar(&l.mechanism, "mechanism", "", "SASL mechanism: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512 (the default)")
	l.token.flags(c)
	l.identityFlags(c)
}

// identityFlags adds the flags that are the same for brokers and for workers.
func (l *loginFlags) identityFlags(c *cobra.Command) {
	l.password.flag = "--password-file"
	l.password.variable = "TROUPE_PASSWORD"
	f := c.Flags()
	f.StringVar(&l.cert, "cert", "", "client certificate `file` for mTLS")
	f.StringVar(&l.key, "key", "", "private key `file`, if the key is not in the certificate file")
	f.StringVar(&l.user, "user", "", "the `name` of the user to log in as")
	f.StringVar(&l.password.file, "password-file", "", "the `file` with the user's password; defaults to $TROUPE_PASSWORD or a prompt")
}

// propertyFlags maps properties to the flags that set them.
var propertyFlags = map[string]string{
	"ssl.ca.location": "--ca", "ssl.certificate.location": "--cert", "ssl.key.location": "--key", "sasl.mechanism": "--mechanism",
}

// clientSettings are the arguments of sdk.OptionsWith.
type clientSettings struct {
	address    string
	properties map[string]string
}

// settings returns those for the cluster that bootstrap and the flags name.
func (l *loginFlags) settings(c *cobra.Command, bootstrap string) (clientSettings, error) {
	properties, err := l.properties(c)
	if err != nil {
		return clientSettings{}, err
	}
	if l.config != "" {
		if _, err := os.Stat(l.config); err != nil {
			return clientSettings{}, usagef("--command-config: %w", err)
		}
		if strings.HasSuffix(bootstrap, ".properties") {
			return clientSettings{}, usagef("--bootstrap %s and --command-config %s are two files: leave out one", bootstrap, l.config)
		}
		if bootstrap != "" {
			properties["bootstrap.servers"] = bootstrap
		}
		bootstrap = l.config
	}
	return clientSettings{bootstrap, properties}, nil
}

// options converts settings. Its errors name flags in place of their properties.
func (l *loginFlags) options(s clientSettings) ([]kgo.Opt, error) {
	options, err := sdk.OptionsWith(s.address, s.properties)
	if err == nil {
		return options, nil
	}
	text := err.Error()
	for name, flag := range propertyFlags {
		// A property of the file keeps its name. --key belongs to --cert.
		if s.properties[name] != "" || flag == "--key" && l.cert != "" {
			text = strings.ReplaceAll(text, name, flag)
		}
	}
	return nil, usageError{errors.New(text)}
}

// properties returns what the flags stand for.
func (l *loginFlags) properties(c *cobra.Command) (map[string]string, error) {
	switch {
	case l.key != "" && l.cert == "" && c.Flags().Lookup("record-key") != nil:
		return nil, usagef("--key is the private key of --cert, which is not given: for the key of records, write --record-key %s", l.key)
	case l.key != "" && l.cert == "":
		return nil, usagef("--key %s needs the certificate that belongs to it: name it with --cert", l.key)
	case l.user == "" && l.password.file != "":
		return nil, usagef("--password-file is the password of --user, which is not given")
	case l.user == "" && l.mechanism != "":
		return nil, usagef("--mechanism %s is for --user, which is not given", l.mechanism)
	}
	all := map[string]string{}
	set := func(name, value string) {
		if value != "" {
			all[name] = value
		}
	}
	if l.tls {
		set("ssl.endpoint.identification.algorithm", "https")
	}
	set("ssl.ca.location", l.ca)
	set("ssl.certificate.location", l.cert)
	set("ssl.key.location", l.key)
	set("sasl.mechanism", strings.ToUpper(l.mechanism))
	if l.user == "" || l.token.isGiven() {
		return all, l.token.addProperties(c, all, l.user)
	}
	password, err := l.password.read(c, fmt.Sprintf("password of %s", l.user), false)
	if err != nil {
		return nil, err
	}
	set("sasl.username", l.user)
	set("sasl.password", password)
	return all, nil
}

// refusalRemedy returns what the user can do if a broker and this client do not agree on encryption
// or the user, and otherwise an empty text. If it is certain, another attempt would not help.
func refusalRemedy(client *kgo.Client, err error) (remedy string, certain bool) {
	mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
	var guess *kgo.ErrFirstReadEOF
	var noTLS tls.RecordHeaderError
	var otherName x509.HostnameError
	var unknown x509.UnknownAuthorityError
	var invalid *tls.CertificateVerificationError
	switch {
	case errors.Is(err, sdk.ErrNoToken):
		// An issuer that is down may return.
		return "check sasl.oauthbearer.token.endpoint.url, and the options for it in sasl.jaas.config, " +
			"or the flags --token-*", false
	case clientconfig.LacksSecret(err):
		// A source of keys may return too.
		return "this machine cannot prepare the login", false
	case blocks.IsRefusal(err):
		return "this user " + protocol.BlockedText, true
	case errors.Is(err, kerr.SaslAuthenticationFailed) && slices.ContainsFunc(mechanisms, clientconfig.IsIAM):
		return "the broker has refused the IAM login: check the AWS identity, the region, " +
			"and that a policy allows kafka-cluster:Connect", true
	case errors.Is(err, kerr.SaslAuthenticationFailed) && strings.Contains(err.Error(), `"status"`):
		return "the broker has refused the token: check its expiry, audience and issuer; the broker's log has the cause", true
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "the broker has refused the login: check --user and the password", true
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return "the broker does not accept this SASL mechanism: choose another --mechanism", true
	case errors.Is(err, kerr.IllegalSaslState):
		return "this listener has no users: leave out --user, or name another listener with --bootstrap", true
	case errors.As(err, &noTLS):
		return "this listener does not use TLS: leave out --tls and certificates, or name another listener with --bootstrap", true
	case errors.As(err, &otherName):
		return "the broker's certificate is for another name: give --bootstrap a host name that is in the certificate", true
	case errors.As(err, &unknown):
		return "the broker's certificate is from an unknown authority: pass the CA certificate with --ca", true
	case errors.As(err, &invalid):
		return "the broker's certificate is not valid: renew it, or check the clock", true
	case ssl.IsAlert(err):
		return "the broker has refused the TLS connection: does it expect a certificate (--cert), or one from another CA?", true
	case err != nil && strings.Contains(err.Error(), "appear to be a tls alert record"):
		return "this listener uses TLS: add --tls, or --ca with the CA certificate", true
	case errors.As(err, &guess):
		// A broker that is stopping does the same.
		return "the broker closes the connection: does this listener expect a login (--user), or TLS (--tls), or neither?", false
	}
	return "", false
}
