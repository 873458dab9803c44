package clientconfig

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/jaas"
	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/internal/format/provider"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// Portable properties are those of a connection that another machine makes. They have the contents
// of their files, and that machine reads only those of its own that its Bounds allow.

// referencesMark follows the security.protocol of portable properties that have references. Older
// releases refuse such a protocol. Otherwise they would take a reference for the password.
const referencesMark = " WITH SECRET REFERENCES (FEATURE LEVEL 5)"

// Portable returns the portable properties for an address, or for a client.properties file. With
// both, the address replaces the file's. Neither the environment nor the working directory supplies
// an address.
func Portable(address, path string) (map[string]string, error) {
	s := settings{"bootstrap.servers": address}
	if path == "" && isFile(address) {
		address, path = "", address
	}
	if path != "" {
		named := address != ""
		var err error
		s, err = fileSettings(path, address, func(s settings, p properties.Property) error {
			named = named || p.Name == "bootstrap.servers" || synonyms[p.Name] == "bootstrap.servers"
			if unsupported[p.Name] != "" && !strings.HasPrefix(p.Name, "sasl.") {
				return nil // it is for producers or consumers
			}
			return s.refuse(p.Name, p.Value)
		})
		if err != nil {
			return nil, err
		}
		if !named {
			return nil, fmt.Errorf("%s has no bootstrap.servers", path)
		}
	}
	s, err := s.portable()
	return s, inFile(path, err)
}

// portable leaves the references to secrets as they are, so only a node can check such a login.
func (s settings) portable() (settings, error) {
	maps.DeleteFunc(s, func(name, _ string) bool {
		return name != "bootstrap.servers" && !slices.Contains(securityProperties, name) && !provider.Declares(name)
	})
	s, err := s.resolveExcept(allSecrets)
	if err != nil {
		return nil, err
	}
	refers := s.refers(allSecrets...)
	if !refers {
		if i := slices.IndexFunc(allSecrets, func(name string) bool { return reference.MatchString(s[name]) }); i >= 0 {
			slog.Warn("a reference is taken literally, since config.providers is missing", "name", allSecrets[i])
		}
		maps.DeleteFunc(s, func(name, _ string) bool { return provider.Declares(name) })
		if _, err := s.options(nil); err != nil {
			return nil, err
		}
	}
	if err := s.includeFiles(); err != nil {
		return nil, err
	}
	if !refers {
		return s, s.checkPortable()
	}
	s["security.protocol"] += referencesMark
	_, err = PortableOptions(s, Bounds{})
	return s, err
}

// includeFiles adds the contents of the stores, and the login of a JAAS file.
func (s settings) includeFiles() error {
	trust := s.issuerTrust()
	if err := ssl.IncludeFiles(trust); err != nil {
		return fmt.Errorf("https.ca.location: %w", err)
	}
	for name, value := range trust {
		s["https."+strings.TrimPrefix(name, "ssl.")] = value
	}
	if _, p, _ := s.protocol(); p.sasl && !s.refersToModule() {
		if err := s.includeLogin(); err != nil {
			return err
		}
	}
	return ssl.IncludeFiles(s)
}

// includeLogin writes the login to sasl.jaas.config, wherever it is from. Its options can name the
// stores for the token's issuer.
func (s settings) includeLogin() error {
	mechanism, err := s.mechanism()
	if err != nil {
		return err
	}
	login, err := s.handlerOptions(mechanism, nil)
	for name, value := range login {
		if err == nil && namesPlace(name) && s.refers("sasl.jaas.config") {
			login[name], err = (&resolver{of: s}).expand(value)
		}
	}
	if err != nil {
		return err
	}
	if err := ssl.IncludeFiles(login); err != nil {
		return fmt.Errorf("sasl.jaas.config: %w", err)
	}
	s["sasl.jaas.config"] = jaas.Module{Class: "LoginModule", Options: login}.Text()
	return nil
}

// refersToModule reports whether all of sasl.jaas.config is one reference.
func (s settings) refersToModule() bool {
	return s.refers("sasl.jaas.config") && reference.FindString(s["sasl.jaas.config"]) == s["sasl.jaas.config"]
}

// checkPortable returns an error if a client with the properties would read a file without asking
// its Bounds.
func (s settings) checkPortable() error {
	if err := ssl.CheckIncluded(s); err != nil {
		return err
	}
	if _, p, err := s.protocol(); err != nil || !p.sasl || s.refersToModule() {
		return err
	}
	return s.checkPortableLogin()
}

func (s settings) checkPortableLogin() error {
	if s["sasl.jaas.config"] == "" && s["sasl.username"] == "" {
		return errors.New("sasl.jaas.config is missing")
	}
	login, err := s.handlerOptions("", &Bounds{})
	if err != nil {
		return err
	}
	trust := s.issuerTrust()
	maps.Copy(trust, login)
	if err := ssl.CheckIncluded(trust); err != nil {
		return fmt.Errorf("the connection to the token's issuer: %w", err)
	}
	return nil
}

// PortableOptions returns the options for portable properties, and refuses any others.
func PortableOptions(portable map[string]string, b Bounds) ([]kgo.Opt, error) {
	s := received(portable)
	if err := s.checkPortable(); err != nil {
		return nil, err
	}
	if !s.refers(allSecrets...) && !s.readsTokenFiles() {
		b = Bounds{Hosts: []string{"*"}, AWSIdentities: b.AWSIdentities, AWSHosts: b.AWSHosts}
	}
	return s.options(&b)
}

// received returns the settings of portable properties. Without the mark they have no references.
func received(portable map[string]string) settings {
	s := settings{}
	maps.Copy(s, portable)
	protocol, isMarked := strings.CutSuffix(s["security.protocol"], referencesMark)
	s["security.protocol"] = protocol
	if !isMarked {
		delete(s, providersProperty)
	}
	return s
}
