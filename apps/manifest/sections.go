package manifest

import (
	"math"
	"strings"

	"go.yaml.in/yaml/v3"
)

// sections are the keys of a document in Troupe's form.
var sections = []string{"topics", "queues", "groups", "users", "acls", "quotas", "budgets", "registry", "schemas",
	"connectors"}

func (r *reader) sections(document object) {
	document.allow(sections...)
	for _, e := range document.entries {
		r.parts++
		if e.key != "registry" {
			r.checkCutOff(e)
		}
		if (e.is(yaml.SequenceNode) || e.is(yaml.MappingNode)) && len(e.node.Content) == 0 {
			r.result.Empty = append(r.result.Empty, e.key)
		}
	}
	for _, o := range document.get("topics").named("name", "partitions", "replicas", "config") {
		r.addTopic(topicOf(o.need("name"), o, "config"))
	}
	queues := document.get("queues")
	for _, o := range queues.named("name", "partitions", "replicas", "config", "topicConfig", "paused") {
		r.queue(o)
	}
	for _, o := range document.get("groups").named("name", "config") {
		g := Group{Place: o.place(), Name: o.need("name").name(), Config: brokerSettings(o.get("config"))}
		r.declare(g.Place, "group", g.Name)
		r.result.Groups = append(r.result.Groups, g)
	}
	for _, o := range document.get("users").named("name", "password", "mechanisms", "external") {
		r.user(o)
	}
	for _, v := range unnamed(document.get("acls")) {
		r.acl(v)
	}
	for _, v := range unnamed(document.get("quotas")) {
		r.quota(v)
	}
	r.budgets(document.get("budgets"))
	r.registry(document.get("registry"))
	r.subjects(document.get("schemas"))
	for _, o := range document.get("connectors").named("name", "state", "config") {
		r.connector(o)
	}
}

// unnamed returns the items of a section that is a list. Helm's values may have {} for none.
func unnamed(v value) []value {
	if v.is(yaml.MappingNode) && len(v.node.Content) == 0 {
		return nil
	}
	v.key = "each item of " + v.key
	return v.list()
}

var topicName = pattern(`^[a-zA-Z0-9._-]+$`)

func topicOf(name value, o object, configKey string) Topic {
	partitions, replicas := o.get("partitions"), o.get("replicas")
	t := Topic{
		Place: name.place(), Name: name.name(), Config: brokerSettings(o.get(configKey)),
		Partitions: int32(partitions.count(math.MaxInt32)), PartitionsPlace: partitions.place(),
		Replicas: int16(replicas.count(math.MaxInt16)), ReplicasPlace: replicas.place(),
	}
	if t.Name != "" && (!topicName().MatchString(t.Name) || len(t.Name) > 249 || t.Name == "." || t.Name == "..") {
		name.fail("%.60q is no topic name: use up to 249 ASCII letters, digits, dots, dashes and underscores", t.Name)
	}
	return t
}

func (r *reader) addTopic(t Topic) {
	r.declare(t.Place, "topic", t.Name)
	r.result.Topics = append(r.result.Topics, t)
}

func (r *reader) queue(o object) {
	q := Queue{Topic: topicOf(o.need("name"), o, "topicConfig"), GroupConfig: brokerSettings(o.get("config")),
		Paused: o.get("paused").boolean()}
	if r.declare(q.Place, "topic", q.Name) {
		r.declare(q.Place, "group", q.Name)
	}
	r.result.Queues = append(r.result.Queues, q)
}

// userName drops the type of a principal.
func userName(v value) string {
	name := v.name()
	if short := strings.TrimPrefix(name, "User:"); short != "" && !v.isExact() {
		return short
	}
	return name
}

func (r *reader) user(o object) {
	u := User{Place: o.place(), Name: userName(o.need("name")), Password: r.secret(o.get("password")),
		Mechanisms: o.get("mechanisms").words(SCRAM256, SCRAM512), External: o.get("external").isTrue()}
	if u.External && (u.Password != nil || u.Mechanisms != nil) {
		o.get("external").fail("an external user has no password and no mechanisms")
	}
	r.addUser(u)
}

func (r *reader) addUser(u User) bool {
	r.result.Users = append(r.result.Users, u)
	return r.declare(u.Place, "user", u.Name)
}

func connectorState(v value) string { return strings.ToUpper(v.word("running", "paused", "stopped")) }

func (r *reader) connector(o object) {
	c := Connector{Place: o.place(), Name: o.need("name").name(), State: connectorState(o.get("state")),
		Config: Settings{}}
	config := o.need("config").object()
	if config.isSet() {
		config.need("connector.class")
	}
	for _, e := range config.entries {
		switch {
		case !e.isSet():
		case e.key == "name":
			if e.text() != c.Name {
				e.fail("the setting name differs from the name of the connector: remove it")
			}
		case isSecret(e):
			c.Config[e.key] = Setting{Place: e.place(), Secret: r.secret(e)}
			c.Config[e.key].Secret.isForWorker = true
		default:
			c.Config[e.key] = connectorSetting(e)
		}
	}
	r.addConnector(c)
}

func (r *reader) addConnector(c Connector) {
	r.declare(c.Place, "connector", c.Name)
	r.result.Connectors = append(r.result.Connectors, c)
}

// checkCutOff counts a key of a list that has no value as unread.
func (r *reader) checkCutOff(list value) {
	if list.node != nil && list.isEmpty() {
		r.unread.add(list.place(), "nothing follows %s, as in a file that is cut off: "+
			"write '%[1]s: []' if that is intended", list.label())
	}
}
