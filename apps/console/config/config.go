// Package config reads the configuration file of "troupe console". It refuses whatever would have
// no effect, since most of the file protects something.
package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/sso"
)

// File is the configuration. The zero value stands for no file.
type File struct {
	// URL is the console's address in a browser, without a final slash.
	URL      string      `yaml:"url"`
	OIDC     *sso.Config `yaml:"oidc"`
	Policy   `yaml:",inline"`
	Clusters []Cluster `yaml:"clusters"`
}

// Cluster is a cluster with its own policy. Its keys are named like the command's flags.
type Cluster struct {
	Name          string `yaml:"name"`
	Bootstrap     string `yaml:"bootstrap"`
	CommandConfig string `yaml:"command-config"`
	TLS           bool   `yaml:"tls"`
	CA            string `yaml:"ca"`
	Cert          string `yaml:"cert"`
	Key           string `yaml:"key"`
	User          string `yaml:"user"`
	Mechanism     string `yaml:"mechanism"`
	PasswordFile  string `yaml:"password-file"`
	PasswordEnv   string `yaml:"password-env"`
	Registry      string `yaml:"registry"`
	NATS          string `yaml:"nats"`
	Connect       string `yaml:"connect"`
	ConnectCA     string `yaml:"connect-ca"`
	Policy        `yaml:",inline"`
}

// Parse reads and checks the content of a file.
func Parse(content []byte) (f File, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	decoder.KnownFields(true)
	if err := decoder.Decode(&f); errors.Is(err, io.EOF) {
		return f, errors.New("the file is empty")
	} else if err != nil {
		return f, reword(err)
	}
	if !errors.Is(decoder.Decode(new(yaml.Node)), io.EOF) {
		return f, errors.New("the file has several YAML documents: remove the line ---")
	}
	var root yaml.Node
	_ = yaml.Unmarshal(content, &root) // it was parsed above
	f.URL = strings.TrimRight(f.URL, "/")
	if f.OIDC != nil {
		isPersonal := func(c Cluster) bool { return f.PolicyOf(c).LogsInAsPerson() }
		f.OIDC.KeepsTokens = slices.ContainsFunc(f.Clusters, isPersonal) || (len(f.Clusters) == 0 && f.LogsInAsPerson())
	}
	return f, cmp.Or(checkSections(&root), f.check())
}

// reword replaces the names of Go's types in an error of the parser.
func reword(err error) error {
	problems, ok := errors.AsType[*yaml.TypeError](err)
	if !ok {
		return err
	}
	message := strings.Join(problems.Errors, "; ")
	for _, r := range [][2]string{
		{`field (password|client-secret) not found in type [\w.]+`, "secrets do not belong in this file: use ${1}-file, or an environment variable"},
		{`field (\S+) not found in type [\w.]+`, "unknown key $1"},
		{`cannot unmarshal [^;]* into sso.Members`, "a role needs groups or users, as in viewer: {groups: [developers]}"},
		{`cannot unmarshal [^;]* into \[\][\w.]+`, "expected a list"},
		{`cannot unmarshal [^;]* into time.Duration`, "expected a duration such as 8h"},
	} {
		message = regexp.MustCompile(r[0]).ReplaceAllString(message, r[1])
	}
	return errors.New(message)
}

var protections = []string{"oidc", "roles", "masks", "read-only", "kafka-login", "refresh-interval"}

// checkSections refuses a protection without a value, which a template easily leaves behind and
// which would read as switched off.
func checkSections(n *yaml.Node) error {
	for i, child := range n.Content {
		isEmptyKey := n.Kind == yaml.MappingNode && i%2 == 0 && n.Content[i+1].Tag == "!!null"
		if isEmptyKey && slices.Contains(protections, child.Value) {
			return fmt.Errorf("line %d: %s has no value", child.Line, child.Value)
		}
		if err := checkSections(child); err != nil {
			return err
		}
	}
	return nil
}

// PolicyOf returns the policy in effect for a cluster. Its roles and its login replace the file's.
// Its masks and read-only mode add to them, as do its topics of Connect.
func (f *File) PolicyOf(c Cluster) Policy {
	p := Policy{ReadOnly: f.ReadOnly || c.ReadOnly, Roles: cmp.Or(c.Roles, f.Roles),
		Masks: slices.Concat(f.Masks, c.Masks), KafkaLogin: cmp.Or(c.KafkaLogin, f.KafkaLogin)}
	if f.ConnectTopics != nil || c.ConnectTopics != nil {
		p.ConnectTopics = append([]string{}, slices.Concat(f.ConnectTopics, c.ConnectTopics)...)
	}
	return p
}

func (f *File) check() error {
	u, err := url.Parse(f.URL)
	if f.URL != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.ContainsAny(f.URL, "?#@")) {
		return errors.New("url must be the console's address in the browser, such as https://tools.example/kafka")
	}
	if f.OIDC != nil {
		if err := f.OIDC.Check(f.URL); err != nil {
			return err
		}
	}
	if len(f.Clusters) == 0 {
		return f.checkPolicy(f.Policy)
	}
	for i, c := range f.Clusters {
		if slices.ContainsFunc(f.Clusters[:i], func(other Cluster) bool { return strings.EqualFold(other.Name, c.Name) }) {
			return fmt.Errorf("two clusters are named %s", c.Name)
		}
		if err := cmp.Or(c.check(), f.checkPolicy(f.PolicyOf(c))); err != nil {
			return fmt.Errorf("cluster %.70q: %w", c.Name, err)
		}
	}
	return nil
}

func (f *File) checkPolicy(p Policy) error {
	switch {
	case p.KafkaLogin != "" && p.KafkaLogin != "service" && !p.LogsInAsPerson():
		return fmt.Errorf("kafka-login: %.40q is no login: write person or service", p.KafkaLogin)
	case f.OIDC == nil && p.KafkaLogin != "":
		return errors.New("kafka-login needs oidc: without single sign-on, people log in as Kafka users")
	case f.OIDC != nil && p.Roles == nil:
		return errors.New("oidc needs roles, or nobody could log in")
	case f.OIDC == nil && (p.Roles != nil || slices.ContainsFunc(p.Masks, func(m Mask) bool { return m.UnmaskedFrom != NoRole })):
		return errors.New("roles and unmasked-from need oidc: without single sign-on, the ACLs of each Kafka user apply")
	}
	for _, m := range p.Masks {
		if m.UnmaskedFrom == Viewer {
			return errors.New("masks: with unmasked-from: viewer, the rule would apply to nobody")
		}
		if err := m.Check(); err != nil {
			return fmt.Errorf("masks: %w", err)
		}
	}
	for _, topic := range p.ConnectTopics {
		if !mask.IsTopicName(topic) {
			return fmt.Errorf("connect-topics: %q is not a topic name, and wildcards are not supported", topic)
		}
	}
	return cmp.Or(p.Roles, &Roles{}).check(f.OIDC)
}

// check leaves no room for defaults from the environment, which would be the same for all clusters.
func (c Cluster) check() error {
	switch {
	case !regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`).MatchString(c.Name):
		return errors.New("name is part of URLs: use up to 63 letters, digits, dots, dashes and underscores")
	case c.Bootstrap == "":
		return errors.New("bootstrap is missing")
	case c.User != "" && (c.PasswordFile == "") == (c.PasswordEnv == ""):
		return errors.New("user needs either password-file or password-env")
	case c.User == "" && c.PasswordFile+c.PasswordEnv != "":
		return errors.New("a password needs user")
	}
	return nil
}
