package kafkaimage

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/node"
)

// configFiles are where Kafka's images read a mounted file. The image has some of them without
// settings, for scripts that append to them.
var configFiles = []string{
	"/mnt/shared/config/server.properties",
	"/bitnami/kafka/config/server.properties",
	"/opt/bitnami/kafka/config/server.properties",
	"/opt/kafka/config/server.properties",
	"/etc/kafka/kafka.properties",
	"/etc/kafka/server.properties",
	"/kafka/config/server.properties",
	"/etc/kafka/docker/server.properties",
	// These are rarer, or of older images.
	"/bitnami/kafka/config/kraft/server.properties",
	"/opt/bitnami/kafka/config/kraft/server.properties",
	"/bitnami/kafka/conf/server.properties",
	"/opt/bitnami/kafka/conf/server.properties",
	"/opt/kafka/config/kraft/server.properties",
	"/etc/kafka/kraft/server.properties",
	"/opt/kafka_*/config/server.properties",
}

// confluentTemplate is rendered by Confluent's image, with Jinja.
const confluentTemplate = "/etc/confluent/docker/kafka.properties.template"

// mountedConfigs returns the files that have settings, or that cannot be read.
func (c *container) mountedConfigs() (files []string) {
	for _, pattern := range configFiles {
		matches, _ := filepath.Glob(c.path(pattern)) // the patterns are valid
		for _, match := range matches {
			if name := strings.TrimPrefix(match, c.root); c.hasSettings(name) {
				files = append(files, name)
			}
		}
	}
	return files
}

func (c *container) hasSettings(name string) bool {
	content, err := os.ReadFile(c.path(name))
	if err != nil {
		return !os.IsNotExist(err)
	}
	all, err := properties.Parse(content)
	return err != nil || len(all) > 0
}

// configFile returns the file to read; empty if there is none. named is from a command line.
func (c *container) configFile(named string) (file string, notes []string, err error) {
	switch {
	case c.exists(confluentTemplate):
		return "", nil, fmt.Errorf("%s is a template, which this image does not render: write its settings into variables, or into %s",
			confluentTemplate, configFiles[0])
	case named != "" && !c.exists(named) && !path.IsAbs(named):
		return "", nil, fmt.Errorf("there is no %s in the working directory: if this is the command of Strimzi's image, "+
			"remove it, and give its settings as KAFKA_ variables", named)
	case named != "" && !c.exists(named):
		return "", nil, fmt.Errorf("there is no configuration file %s", named)
	case named != "" && c.hasSettings(named):
		return named, nil, nil
	}
	all := c.mountedConfigs()
	if len(all) == 0 {
		return "", nil, nil
	}
	if len(all) > 1 {
		notes = append(notes, fmt.Sprintf("only one configuration file is read, %s: merge %s into it", all[0], strings.Join(all[1:], ", ")))
	}
	return all[0], notes, nil
}

// accessPrefixes begin the names of the settings that decide who may use a broker.
var accessPrefixes = []string{"listeners", "listener.", "authorizer.", "allow.everyone.", "super.users", "sasl.",
	"ssl."}

// refuseWeakenedFile refuses variables that change who may use the broker, if Kafka would have
// ignored them for a secured file. Bitnami's image and kafka-server-start do. With a SASL listener
// in the file and a PLAINTEXT one in a variable, Kafka asked for a login, and Troupe would not.
func refuseWeakenedFile(s node.Sources) error {
	ofFile, err := node.Sources{File: s.File, Set: s.Set}.Given()
	if err != nil || !isSecured(ofFile) {
		return err
	}
	s.Defaults = nil
	given, err := s.Given()
	for name, value := range given {
		decides := slices.ContainsFunc(accessPrefixes,
			func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		if decides && value != ofFile[name] {
			return fmt.Errorf("a variable changes %s, and Kafka would have ignored it for %s: remove the variable, or write its value into the file",
				name, s.File)
		}
	}
	return err
}
