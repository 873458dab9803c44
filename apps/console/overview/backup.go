package overview

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// backupStats has the last backup, if there is one and the user may read the cluster's settings.
func backupStats(r *web.Request, s *state) web.Stats {
	if !s.check.mayChange(kmsg.ACLOperationDescribeConfigs) {
		return nil // a refusal would be audited at each refresh
	}
	last, _ := r.Admin().LastBackup(r.Context())
	if last == nil {
		return nil
	}
	age := max(time.Since(last.Time), time.Second).Round(time.Second)
	if age > time.Minute {
		age = age.Round(time.Minute)
	}
	return web.Stats{{Label: "Last backup", Value: text.Duration(age) + " ago",
		Note: text.Bytes(last.Bytes) + " in " + text.Clip(last.URL, 80)}}
}
