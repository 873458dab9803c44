package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// registryFlags name a schema registry and a context in it.
type registryFlags struct {
	url     string
	context string

	// open returns the client, and sends no request. It fails with errNoRegistry if nothing names a
	// registry.
	open func() (*rest.Client, error)
	// openAt is open with URLs that count if nothing else names a registry.
	openAt func(fallback string) (*rest.Client, error)
}

var errNoRegistry = usagef("no schema registry is named: add --registry HOST:PORT, set $%s, "+
	"or write schema.registry.url in the client's properties", rest.Variable)

// flag adds the flags. login returns the client's properties for those of the connection flags.
func (r *registryFlags) flag(c *cobra.Command, cluster *clusterAddress, login func(map[string]string) map[string]string) {
	c.Flags().StringVar(&r.url, "registry", "", "the `URL` or HOST:PORT of a schema registry, or a comma-separated list; defaults to $"+
		rest.Variable+" or schema.registry.url in the client's properties")
	c.Flags().StringVar(&r.context, "context", "", "the `name` of the schema context to use for IDs and unqualified subjects")
	r.open = sync.OnceValues(func() (*rest.Client, error) { return r.openAt("") })
	r.openAt = func(fallback string) (*rest.Client, error) {
		s, err := cluster.settings()
		if err != nil {
			return nil, err
		}
		client, err := rest.Open(rest.Config{URL: withHost(r.url), Fallback: fallback, Kafka: s.address,
			Properties: login(s.properties)})
		switch {
		case errors.Is(err, rest.ErrNoURL):
			return nil, errNoRegistry
		case err != nil:
			return nil, usageError{errors.New(cluster.login.nameRegistryFlags(err.Error()))}
		}
		return client, nil
	}
}

// withHost completes ":8081" and "8081", as the server's flag is written.
func withHost(address string) string {
	port := strings.TrimPrefix(address, ":")
	if _, err := strconv.ParseUint(port, 10, 16); err == nil {
		return "localhost:" + port
	}
	return address
}

// brokersLogin leaves the connection flags to the brokers. Package rest decides whether the
// registry gets their login too.
func brokersLogin(properties map[string]string) map[string]string { return properties }

// registryLogin applies the connection flags to the registry.
func registryLogin(properties map[string]string) map[string]string {
	own := map[string]string{}
	for name, value := range properties {
		switch name {
		case "bootstrap.servers":
			own[name] = value
		case "sasl.username":
			own["schema.registry.basic.auth.credentials.source"] = "USER_INFO"
			own["schema.registry.basic.auth.user.info"] = value + ":" + properties["sasl.password"]
		case "sasl.oauthbearer.token.endpoint.url":
			maps.Copy(own, clientconfig.RegistryTokenProperties(properties))
		case "ssl.endpoint.identification.algorithm":
			own["schema.registry.ssl.protocol"] = "TLSv1.3" // the highest version, which restricts nothing
		case "ssl.ca.location", "ssl.certificate.location", "ssl.key.location":
			own["schema.registry."+name] = value
		}
	}
	return own
}

// nameRegistryFlags replaces the properties in a message that the given flags stand for.
func (l *loginFlags) nameRegistryFlags(text string) string {
	for name, flag := range propertyFlags {
		if flag == "--ca" && l.ca != "" || (flag == "--cert" || flag == "--key") && l.cert != "" {
			text = strings.ReplaceAll(text, "schema.registry."+name, flag)
		}
	}
	if l.tls {
		text = strings.ReplaceAll(text, "schema.registry.ssl.protocol", "--tls")
	}
	return text
}

// qualify puts a subject into the context of --context, unless it names one.
func (r *registryFlags) qualify(subject string) string {
	name := strings.TrimPrefix(strings.Trim(r.context, ":"), ".")
	if name == "" || rest.ContextOf(subject) != "" {
		return subject
	}
	return ":." + name + ":" + subject
}

// request sends a request to the registry, and decodes the response.
func (r *registryFlags) request(ctx context.Context, method, path string, body, response any, params ...sr.Param) error {
	client, err := r.open()
	if err != nil {
		return err
	}
	return client.Explain(client.API.Do(sr.WithParams(ctx, params...), method, path, body, response))
}

func (r *registryFlags) get(ctx context.Context, path string, response any, params ...sr.Param) error {
	return r.request(ctx, http.MethodGet, path, nil, response, params...)
}

// paramIf returns the parameter of a flag.
func paramIf(given bool, p sr.Param) sr.Param {
	if given {
		return p
	}
	return sr.Param{}
}

// subjectVersion is an argument SUBJECT[:VERSION].
type subjectVersion struct {
	subject string
	// version is a number from 1, rest.Latest, or 0 if the argument has none.
	version int
}

// parseSubjectVersion reads SUBJECT[:VERSION]. A colon at the end stands for no version, so that a
// subject can itself end like one.
func (r *registryFlags) parseSubjectVersion(text string) (subjectVersion, error) {
	s := subjectVersion{subject: text}
	if colon := strings.LastIndexByte(text, ':'); colon >= len(rest.ContextOf(text)) {
		version := text[colon+1:]
		number, err := strconv.ParseInt(version, 10, 32)
		switch {
		case version == "":
		case strings.EqualFold(version, "latest"), number == rest.Latest:
			s.version = rest.Latest
		case errors.Is(err, strconv.ErrSyntax):
			colon = len(text)
		case err != nil || number < 1:
			return s, usagef("%s: a version is a number from 1, or latest; if this is all the subject's name, add a colon at its end", text)
		default:
			s.version = int(number)
		}
		s.subject = text[:colon]
	}
	if strings.Trim(strings.TrimPrefix(s.subject, rest.ContextOf(s.subject)), ". ") == "" {
		return s, usagef("%q is no subject: write its name, such as orders-value", text)
	}
	s.subject = r.qualify(s.subject)
	return s, nil
}

// parseSubject reads an argument that must have no version.
func (r *registryFlags) parseSubject(text string) (string, error) {
	s, err := r.parseSubjectVersion(text)
	if err == nil && s.version != 0 {
		err = usagef("%s: this takes a subject without a version; if this is all the subject's name, add a colon at its end", text)
	}
	return s.subject, err
}

func (s subjectVersion) String() string { return fmt.Sprintf("%s:%d", s.subject, s.version) }

// orLatest returns the version, or rest.Latest if there is none.
func (s subjectVersion) orLatest() int { return cmp.Or(s.version, rest.Latest) }

func (s subjectVersion) path() string {
	if s.orLatest() == rest.Latest {
		return versionsPath(s.subject) + "/latest"
	}
	return versionsPath(s.subject) + "/" + strconv.Itoa(s.version)
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

func versionsPath(subject string) string { return subjectPath(subject) + "/versions" }

// The registry's error codes that commands act on.
const (
	codeNoSubject          = 40401
	codeNoVersion          = 40402
	codeSubjectSoftDeleted = 40404
	codeVersionSoftDeleted = 40406
	codeNoConfig           = 40408
	codeNoMode             = 40409
	codeNotPermitted       = 42205
)

// isIncompatible reports whether the registry has refused a schema because of earlier versions.
func isIncompatible(err error) bool { return rest.Code(err) == 409 || rest.Code(err) == 40901 }

// withRegistryRemedy adds the commands and flags that help to an error of a registry.
func withRegistryRemedy(err error) error {
	access, failed := errors.AsType[*rest.AccessError](err)
	var remedy string
	switch code := rest.Code(err); {
	case failed && !access.Refused:
		remedy = "A registry has a port of its own: start one with 'troupe server --registry HOST:PORT', or name another with --registry"
	case failed && access.NeedsLogin:
		remedy = "The flags for a login are --user and --password-file"
	case failed && access.NeedsCertificate:
		remedy = "The flags for certificates are --ca, --cert and --key"
	case code == codeNoSubject:
		remedy = "'troupe schema list' shows the subjects; those of a topic are TOPIC-value and TOPIC-key"
	case code == codeNoVersion:
		remedy = "'troupe schema list SUBJECT' shows the versions, and with --deleted also the soft-deleted ones"
	case code == codeSubjectSoftDeleted, code == codeVersionSoftDeleted:
		remedy = "The flag for that is --permanent"
	case code == codeNotPermitted && strings.Contains(err.Error(), "force"):
		remedy = "The flag for that is --force"
	case code == codeNotPermitted:
		remedy = "'troupe schema config SUBJECT' shows the mode, and --mode sets it"
	default:
		return err
	}
	return withAdvice(err, remedy+".")
}
