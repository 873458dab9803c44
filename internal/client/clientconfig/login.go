package clientconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/internal/format/jaas"
)

// Login has a user with a password, or a source of tokens. A delegation token is neither, and nor
// is an IAM login.
type Login struct {
	User, Password string
	Token          func(context.Context) (string, error)
}

// LoginOf returns the login in the properties that begin with "sasl.".
func LoginOf(properties map[string]string) (Login, error) {
	s, err := (&resolver{of: properties}).resolve(loginSecrets)
	if err != nil {
		return Login{}, err
	}
	mechanism, err := s.fixedSASL(nil)
	if err != nil || s.usesIAM() {
		return Login{}, err
	}
	if b, ok := mechanism.(bearer); ok {
		return Login{Token: b.token}, nil
	}
	login, err := s.login(mechanism.Name())
	if err != nil || strings.EqualFold(login["tokenauth"], "true") {
		return Login{}, err
	}
	return Login{User: login["username"], Password: login["password"]}, nil
}

// The properties that name Java's classes for a login.
const (
	loginHandler  = "sasl.login.callback.handler.class"
	clientHandler = "sasl.client.callback.handler.class"
)

// mechanism returns the name of the one to log in with. Brokers close the connection of a client
// that tries one which they do not have, so that the client cannot offer several.
func (s settings) mechanism() (string, error) {
	class, name := s[loginHandler], strings.ToUpper(cmp.Or(s["sasl.mechanism"], "SCRAM-SHA-512"))
	isKnown := strings.HasSuffix(class, ".OAuthBearerLoginCallbackHandler") || isIAMHandler(class) || s.usesStrimzi()
	switch {
	case class != "" && !isKnown:
		return "", errors.New(loginHandler + " is not supported, except for those of Kafka, Strimzi and Amazon MSK: " +
			"write a password in sasl.jaas.config, or the issuer or file of a token in " + tokenEndpoint)
	case !slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", iamMechanism}, name):
		return "", fmt.Errorf("sasl.mechanism=%s is not supported: write PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or "+
			"OAUTHBEARER, or %s for Amazon MSK", name, iamMechanism)
	case s.usesStrimzi() && name != "OAUTHBEARER":
		return "", errors.New("the login handler of Strimzi needs sasl.mechanism=OAUTHBEARER")
	case !s.usesIAM() && (isIAMHandler(class) || isIAMHandler(s[clientHandler])):
		return "", errors.New("the handlers of Amazon MSK need sasl.mechanism=AWS_MSK_IAM or OAUTHBEARER")
	}
	return name, nil
}

// sasl returns the mechanism to log in with. A program's own references must resolve at once. Those
// of a node need not, since a mirror keeps its client while a file is missing.
func (s settings) sasl(b *Bounds) (sasl.Mechanism, error) {
	if !s.refers(loginSecrets...) && (b == nil || !s.readsTokenFiles()) {
		return s.fixedSASL(b)
	}
	name, err := s.mechanism()
	m := &rotating{name: name, settings: s, bounds: b}
	if err == nil && b == nil {
		_, err = m.current(&resolver{of: s})
	}
	return m, err
}

// fixedSASL returns the mechanism of settings whose references are resolved.
func (s settings) fixedSASL(b *Bounds) (sasl.Mechanism, error) {
	mechanism, err := s.mechanism()
	if err != nil {
		return nil, err
	}
	login, err := s.handlerOptions(mechanism, b)
	switch {
	case err != nil:
		return nil, err
	case s.usesIAM():
		return s.iam(mechanism, login, b)
	case mechanism == "OAUTHBEARER":
		return s.bearer(login, b)
	case login["username"] == "":
		return nil, errors.New(`sasl.jaas.config has no user: write MODULE required username="NAME" password="PASSWORD";`)
	case login["password"] == "":
		return nil, fmt.Errorf("the password of %s is missing or empty", login["username"])
	case mechanism == "PLAIN":
		return plain.Auth{User: login["username"], Pass: login["password"]}.AsMechanism(), nil
	}
	user := scram.Auth{User: login["username"], Pass: login["password"], IsToken: strings.EqualFold(login["tokenauth"], "true")}
	return newSCRAM(mechanism, user), nil
}

// login returns the options of the login module. librdkafka has properties for name and password.
func (s settings) login(mechanism string) (map[string]string, error) {
	options := map[string]string{"username": s["sasl.username"], "password": s["sasl.password"]}
	text := s["sasl.jaas.config"]
	if text == "" && options["username"] == "" {
		return loginInFile(jaas.JavaOf(os.Environ()), mechanism)
	}
	if text == "" {
		return options, nil
	}
	module, err := parseModule(text)
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	maps.Copy(options, module.Options)
	return options, nil
}

func parseModule(text string) (jaas.Module, error) {
	module, err := jaas.Parse(text)
	if err != nil && !strings.HasSuffix(text, ";") { // it is often forgotten
		return jaas.Parse(text + "\n;")
	}
	return module, err
}

// handlerOptions returns the options of the login module as its handler sees them.
func (s settings) handlerOptions(mechanism string, b *Bounds) (map[string]string, error) {
	login, err := s.login(mechanism)
	if s.usesStrimzi() {
		login = newStrimzi(login, b)
	}
	return login, err
}

// loginInFile returns the options in the section KafkaClient of a JAAS file, if there is a file. Of
// several modules, that of the mechanism counts.
func loginInFile(java jaas.Java, mechanism string) (map[string]string, error) {
	if java.Path() == "" {
		return nil, nil
	}
	content, err := os.ReadFile(java.Path())
	if err != nil {
		return nil, fmt.Errorf("KAFKA_OPTS names a JAAS file that cannot be read: %w", err)
	}
	file, err := java.ParseFile(content)
	if err != nil {
		return nil, fmt.Errorf("the JAAS file %s: %w", java.Path(), err)
	}
	modules := file["KafkaClient"]
	switch {
	case len(modules) == 0 && (mechanism == "OAUTHBEARER" || mechanism == iamMechanism):
		return nil, nil
	case len(modules) == 0:
		return nil, fmt.Errorf("sasl.jaas.config has no user, and the JAAS file %s has no section KafkaClient", java.Path())
	}
	family, _, _ := strings.Cut(strings.TrimPrefix(mechanism, "AWS_MSK_"), "-")
	own := slices.IndexFunc(modules, func(m jaas.Module) bool { return strings.HasSuffix(strings.ToUpper(m.Class), family+"LOGINMODULE") })
	return modules[max(own, 0)].Options, nil
}
