package console

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	acl "github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/transport/audit"
)

const (
	// Listener is the name of a standalone console in the audit log.
	Listener = "CONSOLE"
	// auditedBytesMax limits the description of a change.
	auditedBytesMax = 2000
)

// AuditClient describes the sender of a request. principal is empty before a login.
func AuditClient(r *http.Request, principal string) audit.Client {
	return audit.Client{Listener: Listener, Principal: principal, Remote: r.RemoteAddr, ID: r.UserAgent()}
}

func (c *Console) auditedAction(r *http.Request) acl.Action {
	a := acl.Action{Operation: kmsg.ACLOperationDescribe, Type: kmsg.ACLResourceTypeCluster, Name: cmp.Or(c.Name, "kafka-cluster")}
	if Routes()[r.URL.Path] == Action {
		a.Operation = kmsg.ACLOperationAlter
	}
	return a
}

// deny refuses a route, and records that.
func (c *Console) deny(w http.ResponseWriter, r *http.Request, principal, reason string, back web.Link) {
	c.Audit.Denied(AuditClient(r, principal), r.URL.Path, c.auditedAction(r), reason)
	page := &web.Page{Title: "Not allowed", Status: http.StatusForbidden,
		Blocks: []web.Block{web.Notice{Tone: web.Warning, Text: reason, Links: []web.Link{back}}}}
	if strings.HasPrefix(principal, "OIDC:") { // a person who has lost their role sees no other page
		page.Add(web.Custom{Template: "logout"})
	}
	c.site().WritePage(w, r, page)
}

// auditChange records who has confirmed a change, since brokers may see only the service user. A
// change that has failed may have been applied in part.
func (c *Console) auditChange(r *http.Request, login *Login, change *web.Change, err error) {
	rule := "the ACLs of the user"
	if login.person != nil {
		rule = fmt.Sprintf("role %s of subject %s", c.roleOf(login), login.person.Subject)
	}
	parts := []string{strings.TrimSuffix(change.Question, "?")}
	for _, command := range change.Commands {
		// Input and the flags of a record are data, which a log must not have.
		if command.Input == "" && r.URL.Path != "/produce" {
			parts = append(parts, command.String())
		}
	}
	c.Audit.Changed(AuditClient(r, login.Principal), r.URL.Path,
		audit.Change{Action: c.auditedAction(r), Text: text.Clip(strings.Join(parts, "; "), auditedBytesMax), Rule: rule, Unconfirmed: err != nil})
}
