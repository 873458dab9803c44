package registry

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/login"
)

// leasePoll is how often a waiting request looks for the node's lease.
const leasePoll = 20 * time.Millisecond

// user implements User with the cluster's access rules.
type user struct {
	port    *Port
	request *http.Request
	client  access.Client
	// image has the rules. The login was checked by it or by a later one.
	image *image.Image
	// leaseless is how long the request has waited for the lease. It counts polls, because a process
	// that was paused has had no chance to renew its lease.
	leaseless time.Duration
}

// logIn checks the request's login by the current metadata.
func (u *user) logIn() error {
	u.image = u.port.opts.Image()
	if u.image == nil {
		return subjects.Errorf(subjects.Unavailable, "The node is stopping: try another one")
	}
	var address string // set if the login has taken a share
	defer func() {
		if address != "" {
			u.port.logins.release(address, 1)
		}
	}()
	u.client = access.Client{Address: u.client.Address}
	proven, err := u.port.opts.Login(u.request, func() error {
		if err := u.port.logins.tryTake(u.client.Address.String(), 1); err != nil {
			return err
		}
		address = u.client.Address.String()
		return nil
	})
	switch refusal, isRefusal := errors.AsType[login.Refusal](err); {
	case err == nil:
		u.client.Principal = proven.Principal
		u.client.Groups = proven.Groups
	case errors.Is(err, login.ErrKeysUnknown):
		return subjects.Errorf(subjects.Unavailable, "Tokens cannot be checked: %v", err)
	case refusal == login.ErrCertificate:
		return subjects.Errorf(Forbidden, "The certificate gives no user: see ssl.principal.mapping.rules")
	case isRefusal:
		return subjects.Errorf(Unauthorized, "Unauthorized: %v", refusal)
	}
	return err
}

// refresh waits for the node's lease, and checks the login again if the metadata has changed.
// Without a lease, only super users go on.
func (u *user) refresh() error {
	policy := u.port.opts.Policy
	for ; ; u.leaseless += leasePoll {
		img := u.port.opts.Image()
		if img == nil || img.Index != u.image.Index {
			if err := u.logIn(); err != nil {
				return err
			}
		}
		switch {
		case policy == nil || img != nil && !img.Outdated(time.Now()):
			return nil
		case u.leaseless < access.LeaseWait && !img.Isolated(time.Now()):
		case policy.IsSuperUser(u.client.Principal):
			return nil
		default:
			return subjects.Errorf(subjects.Unavailable, "Try another node: %v", access.ErrNoLease)
		}
		resume := pause(u.request.Context())
		err := sleep(u.request.Context(), leasePoll)
		resume()
		if err != nil {
			return err
		}
	}
}

// shareName returns the name under which the client has its shares of the port.
func (u *user) shareName() string {
	if u.client.Principal == login.Anonymous {
		return u.client.Address.String()
	}
	return u.client.Principal
}

// May implements User. Every user who has logged in reads the settings of contexts, which
// serializers ask for.
func (u *user) May(right Right, scope string) bool {
	policy := u.port.opts.Policy
	if policy == nil || right == Read && catalog.Unqualified(scope) == "" && u.client.Principal != login.Anonymous {
		return true
	}
	return policy.Decide(u.image, u.client, actionOf(right, scope)).Allowed
}

// Require implements User. A change is decided by the newest rules, because its client may have
// taken long to send it.
func (u *user) Require(right Right, scope string) error {
	if right != Read {
		if err := u.refresh(); err != nil {
			return err
		}
	}
	if u.May(right, scope) {
		return nil
	}
	a := actionOf(right, scope)
	u.port.opts.Audit.Denied(u.auditClient(), u.requestName(), a, u.rule(a))
	resource := "the cluster"
	if a.Type == kmsg.ACLResourceTypeTopic {
		resource = fmt.Sprintf("the topic '%.1024s', to which the subject '%.1024s' belongs", a.Name, scope)
	}
	return subjects.Errorf(Forbidden, "%.200s lacks the right %s on %s", u.client.Principal, access.Word(a.Operation), resource)
}

// Changed implements User.
func (u *user) Changed(right Right, change *subjects.Change, err error) {
	if refusal, ok := errors.AsType[*subjects.Error](err); ok && refusal.Code != subjects.Unconfirmed {
		return
	}
	a := actionOf(right, change.Subject)
	u.port.opts.Audit.Changed(u.auditClient(), u.requestName(),
		audit.Change{Action: a, Text: describeChange(change), Rule: u.rule(a), Unconfirmed: err != nil})
}

func (u *user) rule(a access.Action) string {
	return u.port.opts.Policy.Decide(u.image, u.client, a).String()
}

func (u *user) auditClient() audit.Client {
	return audit.Client{Listener: ListenerName, Principal: u.client.Principal, Remote: u.request.RemoteAddr, ID: u.request.UserAgent()}
}

func (u *user) requestName() string { return u.request.Method + " " + u.request.URL.EscapedPath() }

// describeChange returns the text of a change for the audit log. It leaves out metadata and rules,
// which can have secrets.
func describeChange(c *subjects.Change) string {
	text := fmt.Sprintf("%s %.1024s", c.Action, c.Subject)
	if c.Subject == "" {
		text = fmt.Sprintf("%s of the registry", c.Action)
	}
	if c.Version != 0 {
		text += fmt.Sprintf(" version=%d", c.Version)
	}
	if c.Schema != nil && c.Schema.ID != nil {
		text += fmt.Sprintf(" id=%d", *c.Schema.ID)
	}
	if c.Permanent {
		text += " permanent"
	}
	if c.Mode != "" {
		text += fmt.Sprintf(" mode=%.40s", c.Mode)
	}
	names := slices.Sorted(maps.Keys(c.Config))
	for _, name := range names[:min(len(names), 16)] {
		value := strings.Trim(string(c.Config[name]), `"`)
		if !strings.HasPrefix(name, "compatibility") && !slices.Contains([]string{"alias", "normalize", "validateFields", "validateNewSchemas"}, name) {
			value = "[hidden]"
		}
		text += fmt.Sprintf(" %.40s=%.200s", name, value)
	}
	return text
}

// The operations that the rights need: on the topic of a subject, and on the cluster for a context.
var (
	topicOperations = [...]kmsg.ACLOperation{Read: kmsg.ACLOperationDescribe, Write: kmsg.ACLOperationWrite,
		Delete: kmsg.ACLOperationDelete, Configure: kmsg.ACLOperationAlterConfigs}
	clusterOperations = [...]kmsg.ACLOperation{Read: kmsg.ACLOperationDescribeConfigs, Write: kmsg.ACLOperationAlter,
		Delete: kmsg.ACLOperationAlter, Configure: kmsg.ACLOperationAlterConfigs, Import: kmsg.ACLOperationAlter}
)

// actionOf returns what the access rules must allow for a right.
func actionOf(right Right, scope string) access.Action {
	name := catalog.Unqualified(scope)
	if name == "" || right == Import {
		return access.OnCluster(clusterOperations[right])
	}
	return access.Action{Operation: topicOperations[right], Type: kmsg.ACLResourceTypeTopic, Name: access.TopicOfSubject(name)}
}
