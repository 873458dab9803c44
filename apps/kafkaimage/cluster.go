package kafkaimage

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/node"
)

const votersSetting = "controller.quorum.voters"

func nodeIDOf(given map[string]string) string { return cmp.Or(given["node.id"], given["broker.id"]) }

// sharesZooKeeper reports whether a broker is probably one of several that would have found each
// other through ZooKeeper. Here each would become a healthy cluster of its own. A single broker has
// the ID 0 or 1, and could not use several replicas.
func sharesZooKeeper(given map[string]string) bool {
	others := given[votersSetting] + given["controller.quorum.bootstrap.servers"] + given["cluster.listen"]
	if given["zookeeper.connect"] == "" || others != "" {
		return false
	}
	isAboveOne := func(value string) bool {
		number, _ := strconv.Atoi(strings.TrimSpace(value))
		return number > 1
	}
	return isAboveOne(nodeIDOf(given)) || isAboveOne(given["default.replication.factor"]) ||
		isAboveOne(given["offsets.topic.replication.factor"])
}

func isBrokerOnly(given map[string]string) bool {
	return slices.Equal(setting.Elements(given["process.roles"]), []string{"broker"})
}

// refuseTopology refuses the layouts of a cluster that Troupe cannot form.
func (c *container) refuseTopology(given map[string]string) error {
	prefix, id := "KAFKA_", cmp.Or(nodeIDOf(given), "1")
	if c.isBitnami() {
		prefix = "KAFKA_CFG_"
	}
	if sharesZooKeeper(given) {
		return fmt.Errorf(`this broker seems to be one of several that share a ZooKeeper. Troupe uses none, so each would become a cluster of its own.
For one cluster, give every broker its ID and these variables, with the IDs and service names of all brokers and a free port:
  %[1]sCONTROLLER_QUORUM_VOTERS=1@kafka1:9099,2@kafka2:9099,3@kafka3:9099
  %[1]sLISTENERS=%[2]s,CONTROLLER://:9099
For a single node, add:
  %[1]sCONTROLLER_QUORUM_VOTERS=%[3]s@localhost:9099`, prefix, given["listeners"], id)
	}
	if isBrokerOnly(given) && len(setting.Elements(given[votersSetting])) == 1 {
		return fmt.Errorf("process.roles=broker needs a separate controller, and every node of Troupe is both: "+
			"remove services that are only controllers, and give each broker %[1]sPROCESS_ROLES=broker,controller, "+
			"a listener CONTROLLER, and %[1]sCONTROLLER_QUORUM_VOTERS with all brokers", prefix)
	}
	return nil
}

// brokerOnlyDefaults gives an address for other nodes to one that Kafka runs without a controller.
func brokerOnlyDefaults(given map[string]string) map[string]string {
	host, err := os.Hostname()
	if err != nil || !isBrokerOnly(given) || given["cluster.listen"] != "" {
		return nil
	}
	return map[string]string{"cluster.listen": ":6222", "cluster.advertise": host + ":6222"}
}

// developmentSecret joins nodes whose clients need no login either. It protects against nobody.
const developmentSecret = "the image that stands in for Kafka's"

// addSecret lets nodes form a cluster without a secret, unless that would let in a stranger whom
// Kafka keeps out: the cluster port gives all rights.
func addSecret(config *node.Config, isSecured bool) error {
	m := &config.Cluster
	_, err := os.Stat(filepath.Join(config.Data, "cluster.secret"))
	if m.Listen == "" || m.Secret != "" || err == nil || (m.Loopback() && !isSecured) {
		return nil
	}
	if isSecured {
		return fmt.Errorf("this cluster has TLS, logins or ACLs, so its nodes must prove themselves to each other: "+
			"give them all the same long random text in %s", node.Variable("cluster.secret"))
	}
	m.Secret = developmentSecret
	config.Notes = append(config.Notes, fmt.Sprintf("the nodes have no secret, so everybody who reaches %s can join the cluster: set %s to prevent that",
		m.Listen, node.Variable("cluster.secret")))
	return nil
}
