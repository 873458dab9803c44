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

// Login has a user with a password, or a source of tokens. A delegation token is neither.
type Login struct {
	User, Password string
	Token          func(context.Context) (string, error)
}

// LoginOf returns the login in the properties that begin with "sasl.".
func LoginOf(properties map[string]string) (Login, error) {
	s := settings(properties)
	mechanism, err := s.sasl()
	if err != nil {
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

// sasl returns the mechanism to log in with. Brokers close the connection of a client that tries
// one which they do not have, so that the client cannot offer several.
func (s settings) sasl() (sasl.Mechanism, error) {
	if class := s["sasl.login.callback.handler.class"]; class != "" && !strings.HasSuffix(class, ".OAuthBearerLoginCallbackHandler") {
		return nil, errors.New("sasl.login.callback.handler.class is not supported: write the user name and the password in sasl.jaas.config")
	}
	mechanism := strings.ToUpper(cmp.Or(s["sasl.mechanism"], "SCRAM-SHA-512"))
	if !slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}, mechanism) {
		return nil, fmt.Errorf("sasl.mechanism=%s is not supported: write PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER", mechanism)
	}
	login, err := s.login(mechanism)
	switch {
	case err != nil:
		return nil, err
	case mechanism == "OAUTHBEARER":
		return s.bearer(login)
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
	module, err := jaas.Parse(text)
	if err != nil && !strings.HasSuffix(text, ";") { // it is often forgotten
		module, err = jaas.Parse(text + "\n;")
	}
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	maps.Copy(options, module.Options)
	return options, nil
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
	case len(modules) == 0 && mechanism == "OAUTHBEARER": // properties can have all that it needs
		return nil, nil
	case len(modules) == 0:
		return nil, fmt.Errorf("sasl.jaas.config has no user, and the JAAS file %s has no section KafkaClient", java.Path())
	}
	family, _, _ := strings.Cut(mechanism, "-")
	own := slices.IndexFunc(modules, func(m jaas.Module) bool { return strings.HasSuffix(strings.ToUpper(m.Class), family+"LOGINMODULE") })
	return modules[max(own, 0)].Options, nil
}
