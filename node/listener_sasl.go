package node

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// scramMechanisms are the SCRAM mechanisms by their names.
var scramMechanisms = map[string]message.SCRAMMechanism{"SCRAM-SHA-256": message.SCRAMSHA256, "SCRAM-SHA-512": message.SCRAMSHA512}

// mechanismClasses has the Java classes with which Kafka serves a mechanism by default.
var mechanismClasses = map[string]struct{ module, handler string }{
	"PLAIN":         {"PlainLoginModule", "PlainServerCallbackHandler"},
	"SCRAM-SHA-256": {"ScramLoginModule", "ScramServerCallbackHandler"},
	"SCRAM-SHA-512": {"ScramLoginModule", "ScramServerCallbackHandler"},
	"OAUTHBEARER":   {"OAuthBearerLoginModule", "OAuthBearerUnsecuredValidatorCallbackHandler"},
}

// readSASL returns how a listener authenticates its clients.
func (c *Config) readSASL(l setting.Layers, one *Listener) error {
	listener := one.Name
	enabled, as := l.OfListener(listener, "sasl.enabled.mechanisms")
	s := &auth.Settings{FailureDelay: setting.Duration(numberOf(l.OfListener(listener, "connection.failed.authentication.delay.ms")))}
	for _, name := range setting.Elements(enabled) {
		if name == "GSSAPI" {
			c.note("%s: Troupe does not have GSSAPI (Kerberos), and clients of %s cannot use it", as, listener)
			continue
		}
		if name == "OAUTHBEARER" && one.passwordsOnly {
			continue
		}
		m, err := c.readMechanism(l, one, name)
		if err != nil {
			return err
		}
		if m.Name == "" {
			return fmt.Errorf("%s: there is no mechanism %s: use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER", as, name)
		}
		m.MaxReauth = setting.Duration(max(numberOf(l.OfMechanism(listener, name, "connections.max.reauth.ms")), 0))
		s.Mechanisms = append(s.Mechanisms, m)
	}
	if len(s.Mechanisms) == 0 {
		return fmt.Errorf("listeners: %s authenticates clients with SASL and has no mechanism for it: add %s=SCRAM-SHA-256 or PLAIN", listener, as)
	}
	one.sasl = s
	return nil
}

// readMechanism returns a SASL mechanism with the users of its login module. The zero Mechanism
// stands for an unknown name.
func (c *Config) readMechanism(l setting.Layers, one *Listener, name string) (m auth.Mechanism, err error) {
	classes, ok := mechanismClasses[name]
	if !ok {
		return m, nil
	}
	handler, as := l.OfMechanism(one.Name, name, "sasl.server.callback.handler.class")
	signed := name == "OAUTHBEARER" && isKafkaClass(handler, "OAuthBearerValidatorCallbackHandler")
	if handler != "" && !signed && !isKafkaClass(handler, classes.handler) {
		return m, fmt.Errorf("%s=%s: Troupe runs no Java classes, so nothing would check the clients of %s: leave it out", as, handler, one.Name)
	}
	module, err := c.readLoginModule(l, one.Name, name, classes.module)
	switch {
	case err != nil:
		return m, err
	case name == "OAUTHBEARER":
		return c.readOAuth(l, one, module, signed)
	case name == "PLAIN":
		return c.readPlain(one.Name, module)
	}
	m, err = c.readSCRAM(scramMechanisms[name], module)
	allowed, _ := l.OfMechanism(one.Name, name, "sasl.scram.allowed.users")
	m.AllowedUsers = setting.Elements(allowed)
	return m, err
}

func (c *Config) readSCRAM(mechanism message.SCRAMMechanism, module loginModule) (auth.Mechanism, error) {
	user, password := module.Options["username"], module.Options["password"]
	if user != "" && password == "" {
		return auth.Mechanism{}, fmt.Errorf("%s: the password of %s is empty: set one, or leave the user out", module.as, user)
	}
	c.notePassword(module, user, password)
	c.hasSCRAM = true
	c.configuredUsers = append(c.configuredUsers, user)
	if other := module.optionsExcept("username", "password", "serviceName"); len(other) > 0 {
		c.note("%s: SCRAM does not heed the options %s: add users with 'troupe user add'", module.as, strings.Join(other, ", "))
	}
	return auth.SCRAM(mechanism, user, password), nil
}

func (c *Config) readPlain(listener string, module loginModule) (m auth.Mechanism, err error) {
	const example = kafkaSecurity + `.plain.PlainLoginModule required user_alice="PASSWORD";`
	switch {
	case module.Class == "" && module.inFile:
		return m, fmt.Errorf("listeners: %s has no users for PLAIN: %s needs %s", listener, module.as, example)
	case module.Class == "":
		name := setting.ForListener(listener, "plain.sasl.jaas.config")
		return m, fmt.Errorf("listeners: %s has no users for PLAIN: add %s=%s", listener, name, example)
	}
	users := map[string]string{}
	for _, option := range slices.Sorted(maps.Keys(module.Options)) {
		if user, ok := strings.CutPrefix(option, "user_"); ok {
			users[user] = module.Options[option]
			c.notePassword(module, user, users[user])
			c.configuredUsers = append(c.configuredUsers, user)
			c.plainUsers = append(c.plainUsers, user)
		}
	}
	if len(users) == 0 {
		c.note("%s has no option like user_alice=\"PASSWORD\", so nobody can use PLAIN at %s", module.as, listener)
	}
	if other := module.optionsExcept("user_*", "username", "password", "serviceName"); len(other) > 0 {
		c.note("%s: PLAIN does not heed the options %s: a user is user_NAME=\"PASSWORD\"", module.as, strings.Join(other, ", "))
	}
	return auth.Plain(users), nil
}

// notePassword adds a note for a password that a template has not filled in.
func (c *Config) notePassword(module loginModule, user, password string) {
	switch {
	case user != "" && password == "":
		c.note("%s: the password of %s is empty, so this user cannot log in", module.as, user)
	case strings.HasPrefix(password, "${") && strings.HasSuffix(password, "}"):
		c.note("%s: the password of %s looks like a variable, and is taken as it is written", module.as, user)
	}
}

// numberOf converts the result of Layers.OfListener or OfMechanism, which is checked already.
func numberOf(value, _ string) int64 {
	n, _ := strconv.ParseInt(value, 10, 64)
	return n
}

func (c *Config) note(format string, values ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, values...))
}
