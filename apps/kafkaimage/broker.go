package kafkaimage

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/node"
)

// Broker is a node as a container describes it.
type Broker struct {
	Config *node.Config
	// topics and users are created after the start, unless they exist.
	topics []topic
	users  []scramUser
	// formatted is the file that kafka-storage has left. It is removed once its users exist.
	formatted string
	// isNew is set before the first start of the data directory.
	isNew bool
}

// startLine is the command line of kafka-server-start; zero for the image's own command.
type startLine struct {
	file string
	// overrides are like "name=value".
	overrides []string
}

// settings are the sources of a node's settings, with everything that the container implies.
type settings struct {
	node.Sources
	// given is the outcome of the sources.
	given map[string]string
	// logDirectory is Kafka's, which holds Troupe's.
	logDirectory string
	clusterID    string
	topics       []topic
	users        []scramUser
	notes        []string
}

// addDefaults adds the weakest settings, and reads the sources again.
func (s *settings) addDefaults(c *container, defaults map[string]string) (err error) {
	maps.Copy(s.Defaults, defaults)
	s.Env = c.environ()
	s.given, err = s.Given()
	return err
}

// readSettings rewrites the container's variables, so it can be called once.
func (c *container) readSettings(line startLine) (*settings, error) {
	if err := c.runCommandVariables(); err != nil {
		return nil, err
	}
	file, notes, err := c.configFile(line.file)
	if err != nil {
		return nil, err
	}
	s := &settings{clusterID: c.take(node.ClusterIDVariables...), notes: notes}
	s.Sources = node.Sources{Defaults: map[string]string{}, Own: map[string]string{}, Set: line.overrides,
		CreatesUsers: true}
	if file != "" {
		s.File = c.path(file)
	}
	s.topics, notes = c.takeTopics()
	s.notes = append(s.notes, notes...)
	old := c.takeOldAddress()
	c.translateBitnami(file != "")
	if err := s.addDefaults(c, nil); err != nil {
		return nil, err
	}
	defaults, notes, err := c.listenerDefaults(old, s.given)
	if err != nil {
		return nil, err
	}
	s.notes = append(s.notes, notes...)
	if err := s.addDefaults(c, defaults); err != nil {
		return nil, err
	}
	if file != "" && (file == line.file || strings.Contains(file, "/bitnami/")) {
		if err := refuseWeakenedFile(s.Sources); err != nil {
			return nil, err
		}
	}
	s.users, err = c.bitnamiUsers(s.given)
	if err != nil {
		return nil, err
	}
	defaults, err = c.bitnamiSecurity(s.given)
	if err != nil {
		return nil, err
	}
	s.logDirectory, notes, err = c.logDirectory(s.given)
	s.notes = append(s.notes, notes...)
	return s, cmp.Or(err, s.addDefaults(c, defaults))
}

// clusterIDShape matches the IDs that can stand in file names, subjects and the format file.
var clusterIDShape = regexp.MustCompile(`^[\w-]{1,64}$`)

// configure returns the broker that Kafka's images would have started.
func (c *container) configure(line startLine) (*Broker, error) {
	s, err := c.readSettings(line)
	if err != nil {
		return nil, err
	}
	if err := c.refuseTopology(s.given); err != nil {
		return nil, err
	}
	data := c.dataIn(s.logDirectory)
	s.Own["log.dirs"] = c.path(data)
	if nodeIDOf(s.given) == "-1" && s.given["cluster.join"] == "" { // ZooKeeper would have chosen one
		s.Own["node.id"] = "1"
		s.Own["broker.id"] = "1"
	}
	maps.Copy(s.Defaults, brokerOnlyDefaults(s.given))
	s.Defaults["safeguards.enable"] = "false" // tests must see what they would see on Kafka
	s.Defaults["http.listener"] = httpListener(isSecured(s.given))
	config, err := node.Load(s.Sources)
	if err != nil {
		return nil, err
	}
	b := &Broker{Config: config, topics: s.topics, formatted: c.path(path.Join(s.logDirectory, formattedFile)),
		isNew: !c.exists(path.Join(data, formatFile))}
	formatted, err := readFormatted(b.formatted)
	if err != nil {
		return nil, err
	}
	b.users = slices.Concat(formatted.Users, s.users)
	if id := cmp.Or(formatted.ClusterID, strings.Trim(s.clusterID, `"' `)); clusterIDShape.MatchString(id) {
		config.NewClusterID = id
	} else if id != "" {
		s.notes = append(s.notes, fmt.Sprintf("the cluster ID %q is ignored: write up to 64 letters, digits, - and _", id))
	}
	config.Notes = append(config.Notes, s.notes...)
	return b, addSecret(config, isSecured(s.given))
}

// httpListener returns the address of console and metrics. Kafka has no such port, so it must
// neither show a secured broker's topics to others, nor stop a second node on the host's network.
func httpListener(isSecured bool) string {
	address := ":9644"
	if isSecured {
		address = "localhost:9644"
	}
	probe, err := net.Listen("tcp", address)
	if err != nil {
		return ""
	}
	_ = probe.Close() // it has no connections
	return address
}
