package console

import (
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/apps/console/config"
	"github.com/troupe-broker/troupe/apps/console/web"
)

// leastRoles returns the lowest role for each route. A route that is missing here is refused to
// everybody, so a new one cannot be left open by mistake.
var leastRoles = sync.OnceValue(func() map[string]config.Role {
	all := map[string]config.Role{}
	for role, paths := range map[config.Role]string{
		config.Viewer: `/ /node /node-settings /usage
			/topics /topic /partitions /topic-clients /topic-settings /deleted-topics
			/records /record /records-search /records-tail /records-export /record-download
			/groups /group /queues /queue /queue-records /transactions /transaction
			/schemas /subject /schema-diff /schema-file /connectors /connector /mirrors /mirror
			/jetstream /stream /consumer /buckets /bucket /bucket-key /bucket-value /object-store`,
		config.Editor: `/create-topic /delete-topic /set-topic-setting /reset-topic-setting /add-partitions /delete-records /produce /redrive
			/reset-offsets /delete-group /delete-offsets /remove-member /reset-queue /delete-queue
			/create-queue /pause-queue /resume-queue /purge-queue /cancel-job /retry-jobs
			/register-schema /set-compatibility /delete-schema /connector-pause /connector-resume /connector-restart
			/purge-stream /delete-stream /pause-consumer /resume-consumer /delete-consumer /put-key /delete-key`,
		// A connector can copy any topic anywhere, and read the worker's files.
		config.Administrator: `/connector-create /connector-edit /connector-delete
			/node-drain /node-undrain /elect-leaders /move-partition /cancel-move /undelete-topic /purge-topic
			/transaction-end /transaction-abort /mirror-pause /mirror-resume
			/users /user /rules /rights /quotas
			/add-user /change-password /delete-user /grant-role /add-rule /remove-rule /set-quota /remove-quota`,
	} {
		for path := range strings.FieldsSeq(paths) {
			all[path] = role
		}
	}
	return all
})

// permit decides which routes somebody may use. The cluster's ACLs apply in addition.
type permit struct {
	role       config.Role
	isReadOnly bool
	// isPersonal is set if people have their own ACLs. Connect's workers know none.
	isPersonal bool
}

// refusal returns the reason why a route is refused, or an empty string if it is allowed.
func (p permit) refusal(path string) string {
	least, isListed := leastRoles()[path]
	if p.isPersonal && strings.HasPrefix(path, "/connector") {
		least = config.Administrator
	}
	switch {
	case !isListed:
		return "No role may use this page."
	case p.isReadOnly && Routes()[path] == Action:
		return "The console is read-only for this cluster."
	case p.role < least:
		return fmt.Sprintf("This needs the role %s, and your role is %s.", least, p.role)
	}
	return ""
}

// Allows implements web.Permit.
func (p permit) Allows(path string) bool { return p.refusal(path) == "" }

// roleOf returns the role of a login. The console leaves a Kafka user to the cluster's ACLs.
func (c *Console) roleOf(login *Login) config.Role {
	switch {
	case c.Roles == nil:
		return config.Administrator
	case login.person == nil:
		return config.NoRole
	}
	return c.Roles.Of(login.person)
}

func (c *Console) permitOf(login *Login) permit {
	return permit{c.roleOf(login), c.ReadOnly, c.LogsInAsPerson()}
}

// restrict returns a user with the policy of this cluster.
func (c *Console) restrict(user web.User, login *Login) *web.User {
	p := c.permitOf(login)
	user.IsRestricted = p.role < config.Administrator
	user.Masks = c.MasksFor(p.role)
	user.HasOwnToken = p.isPersonal
	user.ConnectTopics = c.ConnectTopics
	if user.IsRestricted || p.isReadOnly {
		user.Permit = p
	}
	if login.person != nil {
		user.Name = login.person.Name
		user.Role = p.role.String()
	}
	user.Audit = func(r *http.Request, change *web.Change, err error) { c.auditChange(r, login, change, err) }
	return &user
}
