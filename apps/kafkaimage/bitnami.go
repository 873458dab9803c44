package kafkaimage

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/jaas"
)

// bitnamiAliases are older variables of Bitnami's image, with those that replace them.
var bitnamiAliases = map[string]string{
	"KAFKA_BROKER_USER": "KAFKA_CLIENT_USERS", "KAFKA_BROKER_PASSWORD": "KAFKA_CLIENT_PASSWORDS",
	"KAFKA_LOGS_DIRS": "KAFKA_CFG_LOG_DIRS", "KAFKA_SEGMENT_BYTES": "KAFKA_CFG_LOG_SEGMENT_BYTES",
}

// isBitnami reports whether the variables were written for Bitnami's image.
func (c *container) isBitnami() bool {
	return slices.ContainsFunc(c.environ(), func(e string) bool {
		return strings.HasPrefix(e, "KAFKA_CFG_") || strings.HasPrefix(e, "ALLOW_PLAINTEXT_LISTENER=")
	})
}

// bitnamiFile returns a file of Bitnami's configuration directory; empty if there is none.
func (c *container) bitnamiFile(name string) string {
	return c.firstFile("/bitnami/kafka/config/"+name, "/opt/bitnami/kafka/config/"+name)
}

// translateBitnami rewrites the variables in which Bitnami's image differs from the others.
func (c *container) translateBitnami(hasFile bool) {
	if !c.isBitnami() {
		return
	}
	for old, name := range bitnamiAliases {
		c.setDefault(name, c.take(old))
	}
	c.take("KAFKA_ENABLE_KRAFT")
	// The others derive listeners from advertised.listeners, with its ports.
	advertised := namesOf(cmp.Or(c.env["KAFKA_CFG_ADVERTISED_LISTENERS"], c.env["KAFKA_ADVERTISED_LISTENERS"]))
	if !hasFile && c.env["KAFKA_LISTENERS"] == "" && slices.Equal(advertised, []string{"PLAINTEXT"}) {
		c.setDefault("KAFKA_CFG_LISTENERS", "PLAINTEXT://:9092")
	}
}

// bitnamiSecurity returns the settings for the certificates at Bitnami's paths, and names its JAAS
// file in KAFKA_OPTS.
func (c *container) bitnamiSecurity(given map[string]string) (defaults map[string]string, err error) {
	if file := c.bitnamiFile("kafka_jaas.conf"); file != "" {
		if jaas.JavaOf(c.environ()).Path() == "" {
			c.env["KAFKA_OPTS"] += " -Djava.security.auth.login.config=" + file
		}
		// The file alone has the users of PLAIN.
		c.take("KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS")
	}
	defaults = map[string]string{}
	if !slices.ContainsFunc(protocolsOf(given), hasTLS) ||
		given["ssl.keystore.location"]+given["ssl.keystore.key"] != "" {
		return defaults, nil
	}
	if store := c.bitnamiFile("certs/kafka.keystore.jks"); store != "" {
		defaults["ssl.keystore.location"] = store
	} else if key := c.bitnamiFile("certs/kafka.keystore.key"); key != "" {
		chain := strings.TrimSuffix(key, "key") + "pem"
		for name, file := range map[string]string{"ssl.keystore.key": key, "ssl.keystore.certificate.chain": chain} {
			content, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			defaults[name] = string(content)
		}
	} else {
		return defaults, nil
	}
	// With a variable about certificates, package node requires them of clients, as Bitnami does.
	c.setDefault("KAFKA_TLS_TYPE", "JKS")
	trusted := cmp.Or(c.bitnamiFile("certs/kafka.truststore.jks"), c.bitnamiFile("certs/kafka.truststore.pem"))
	if trusted != "" {
		defaults["ssl.truststore.location"] = trusted
	}
	return defaults, nil
}

// bitnamiUsers returns KAFKA_CLIENT_USERS for each SCRAM mechanism that a listener offers.
func (c *container) bitnamiUsers(given map[string]string) (users []scramUser, err error) {
	if !slices.ContainsFunc(protocolsOf(given), hasSASL) {
		return nil, nil
	}
	var lists [2][]string
	for i, name := range []string{"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS"} {
		value := c.env[name]
		if file := c.env[name+"_FILE"]; file != "" {
			content, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			value = string(content)
		}
		lists[i] = strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(",; \r\n", r) })
	}
	for i := range min(len(lists[0]), len(lists[1])) { // package node refuses lists of two lengths
		for _, mechanism := range []string{scramSHA256, scramSHA512} {
			if strings.Contains(cmp.Or(given["sasl.enabled.mechanisms"], mechanism), mechanism) {
				user, err := newSCRAMUser(mechanism, lists[0][i], lists[1][i], scramIterations)
				if err != nil {
					return nil, err
				}
				users = append(users, user)
			}
		}
	}
	return users, nil
}
