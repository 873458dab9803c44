package provenance

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
)

// contents is the set of things that Connect's workers keep in a topic.
type contents uint8

const (
	// configs have secrets, and each is a command to the workers.
	configs contents = 1 << iota
	// taskState stands for offsets and statuses, which can quote the records of any topic.
	taskState
)

func (c contents) isHiddenFrom(u *web.User) bool {
	return (u.IsRestricted && c != 0) || (len(u.Masks) > 0 && c&taskState != 0)
}

// workerRecords has the records of Java's workers and of Troupe's: how the key begins, and a text
// in the key or the value.
var workerRecords = []struct {
	keyPrefix, text string
	contents        contents
}{
	{"connector-", `{"properties":{`, configs},
	{"task-", `"task.class"`, configs},
	{"commit-", `{"tasks":`, configs},
	{"target-state-", `"state`, configs},
	{"session-key", `"algorithm"`, configs},
	{"status-connector-", `"worker_id"`, taskState},
	{"status-task-", `"worker_id"`, taskState},
	{"status-topic-", `"discoverTimestamp"`, taskState},
	{`["`, `",{`, taskState},
	{`{"schema":null,"payload":["`, `",{`, taskState},
	{`{"connector":"`, `","task":`, taskState},
	{`{"sink":"`, `"partition":`, taskState},
	{`{"source":"`, `"piece":`, taskState},
}

func contentsOf(key, value []byte) contents {
	has := func(text string) bool {
		return bytes.Contains(key, []byte(text)) || bytes.Contains(value, []byte(text))
	}
	for _, r := range workerRecords {
		if bytes.HasPrefix(key, []byte(r.keyPrefix)) && has(r.text) {
			return r.contents
		}
	}
	if bytes.HasPrefix(value, []byte(`{"settings":{`)) && has(`"connector.class"`) {
		return configs
	}
	return 0
}

// HidesRecord reports whether a worker has written a record whose value the user may not see. That
// holds in a topic of any name.
func HidesRecord(u *web.User, r *read.Record) bool {
	return (u.IsRestricted || len(u.Masks) > 0) && contentsOf(r.Key, r.Value).isHiddenFrom(u)
}

// declared returns the contents of a topic by connect-topics, or by its name if that is not set.
func declared(u *web.User, topic string) (c contents) {
	if slices.Contains(u.ConnectTopics, topic) {
		return configs | taskState
	}
	if u.ConnectTopics != nil {
		return 0
	}
	if strings.Contains(topic, "connect") && strings.Contains(topic, "config") {
		c = configs
	}
	words := strings.FieldsFunc(strings.ToLower(topic), func(r rune) bool { return strings.ContainsRune("-_.", r) })
	isState := func(word string) bool { return strings.HasPrefix(word, "offset") || strings.HasPrefix(word, "status") }
	if slices.Contains(words, "connect") && slices.ContainsFunc(words, isState) {
		c |= taskState
	}
	return c
}

func (d description) isCompacted() bool {
	return strings.Contains(d.settings["cleanup.policy"], "compact")
}

// inGroup returns the contents of one of the three compacted topics that workers create for their
// group. The configurations stay protected if another of the three is missing.
func (f *Finder) inGroup(topic string) contents {
	group := topic[:max(strings.LastIndex(topic, "-"), 0)]
	names := []string{group + "-configs", group + "-offsets", group + "-status"}
	if !slices.Contains(names, topic) {
		return 0
	}
	fits := func(name string) bool {
		d := f.describe(name)
		return d.isCompacted() || f.err != nil || (d.isDenied && topic == names[0] && f.user.ConnectTopics == nil)
	}
	switch {
	case !fits(topic):
	case topic == names[0] && slices.ContainsFunc(names[1:], fits):
		return configs
	case fits(names[0]) && fits(names[1]) && fits(names[2]):
		return taskState
	}
	return 0
}

// HidesValues reports whether a topic's values are masked although no rule may name it. Earlier
// releases hid every topic that ends in -configs, so only connect-topics reveals those.
func (f *Finder) HidesValues(topic string) bool {
	u := f.user
	if !u.IsRestricted && len(u.Masks) == 0 {
		return false
	}
	isSuspect := strings.HasPrefix(topic, "__") || (u.ConnectTopics == nil && strings.HasSuffix(topic, "-configs"))
	return (u.IsRestricted && isSuspect) || declared(u, topic).isHiddenFrom(u) || f.inGroup(topic).isHiddenFrom(u)
}

// CheckReserved refuses a change of a topic that only administrators may change: an internal one,
// or one of Connect's workers.
func CheckReserved(r *web.Request, topic string) error {
	if !r.User.IsRestricted {
		return nil
	}
	f, reason := New(r.Context(), r.User), ""
	switch {
	case strings.HasPrefix(topic, "__"):
		reason = "it is an internal topic"
	case r.User.ConnectTopics == nil && declared(r.User, topic) != 0:
		reason = "its name suggests that it belongs to Kafka Connect. If it does not, set connect-topics in the console's configuration"
	case declared(r.User, topic) != 0, f.inGroup(topic) != 0, f.hasWorkerRecords(topic):
		reason = "Kafka Connect workers keep their state in it"
	}
	switch {
	case f.err != nil:
		return web.Errorf(http.StatusServiceUnavailable, "Cannot check whether %s belongs to Kafka Connect: %v.",
			topic, f.err)
	case reason != "":
		return web.Errorf(http.StatusForbidden, "Only administrators may change %s: %s.", topic, reason)
	}
	return nil
}

// sampledMax is how many of a topic's first records show whether workers write it.
const sampledMax = 20

var (
	sampleLimits = sync.OnceValue(read.NewLimits)
	errSampled   = errors.New("the sample is complete")
)

// hasWorkerRecords finds the topics of Java's workers, which can have any names. Their REST API
// does not report them.
func (f *Finder) hasWorkerRecords(topic string) (found bool) {
	if d := f.describe(topic); !d.isCompacted() && !d.isDenied {
		return false
	}
	t, err := sampleLimits().Open(f.ctx, read.Source{Principal: f.user.Principal, Kafka: f.user.Kafka, Topic: topic,
		Uncommitted: true, Mask: func(r *read.Record) *read.Record { return r }})
	if err == nil {
		defer t.Close()
		found, err = sample(f.ctx, t)
	}
	if web.IsForbidden(err) {
		return f.user.ConnectTopics == nil && strings.HasSuffix(topic, "-configs")
	}
	f.err = err
	return found
}

func sample(ctx context.Context, t *read.Topic) (found bool, err error) {
	count := 0
	_, err = t.Each(ctx, t.At(0), t.At(math.MaxInt64), func(r *read.Record) (bool, error) {
		found = found || contentsOf(r.Key, r.Value) != 0
		if r.Value != nil { // a tombstone proves nothing
			count++
		}
		return count < sampledMax, nil
	}, func() error {
		if found || count >= sampledMax {
			return errSampled
		}
		return nil
	})
	if errors.Is(err, errSampled) {
		return found, nil
	}
	for _, p := range t.Partitions {
		err = cmp.Or(err, p.Err)
	}
	return found, err
}
