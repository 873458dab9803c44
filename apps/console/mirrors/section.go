// Package mirrors has the console's pages for mirrors. They show only the status, which has no
// credentials.
package mirrors

import (
	"errors"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	icon = "M12 3v18M8 7v10H3zM16 7v10h5z"
	// refresh is how often the pages load again.
	refresh = 3 * time.Second
)

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Mirrors", Path: "mirrors", Icon: icon,
		Pages:   map[string]web.PageFunc{"mirrors": listPage, "mirror": mirrorPage},
		Actions: map[string]web.Action{pause.path(): {Plan: pause.plan}, resume.path(): {Plan: resume.plan}},
	}
}

// authorize requires DESCRIBE on the cluster, and reports whether the user has ALTER. The broker
// checks both too, but a page that loads again and again would fill its audit log with refusals.
func authorize(r *web.Request) (mayChange bool, err error) {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(r.Context(), anynode.Of(r.User.Kafka))
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return false, err
	}
	allowed := max(response.ClusterAuthorizedOperations, 0)
	if allowed&(1<<kmsg.ACLOperationDescribe) == 0 {
		return false, web.Errorf(http.StatusForbidden, "Mirrors need DESCRIBE on the cluster. An administrator can add an ACL.")
	}
	return allowed&(1<<kmsg.ACLOperationAlter) != 0, nil
}

// load returns the last status of a mirror, or of all for an empty name.
func load(r *web.Request, name string) (all []protocol.MirrorStatus, mayChange bool, err error) {
	mayChange, err = authorize(r)
	if err != nil {
		return nil, false, err
	}
	all, err = mirrors.NewClient(r.User.Kafka).LastStatus(r.Context(), name)
	if errors.Is(err, mirrors.ErrUnsupported) || errors.Is(err, kerr.UnsupportedVersion) {
		err = web.Errorf(http.StatusNotImplemented, "This cluster has no mirrors. They need Troupe.")
	}
	return all, mayChange, err
}

// loadNamed is load for the mirror of the address.
func loadNamed(r *web.Request) (s protocol.MirrorStatus, mayChange bool, err error) {
	name := r.Value("name")
	if name == "" {
		return s, false, web.Invalid("The URL does not specify a mirror.")
	}
	all, mayChange, err := load(r, name)
	if err != nil {
		return s, false, err
	}
	if len(all) == 0 {
		return s, false, web.Errorf(http.StatusNotFound, "There is no mirror %s.", name)
	}
	return all[0], mayChange, nil
}
