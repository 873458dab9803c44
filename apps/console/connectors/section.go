// Package connectors has the console's pages for the connectors of Kafka Connect's workers.
//
// They show state, tasks, lag, errors, topics and settings. A connector counts as failed if any
// task has failed. Validation may take up to 6 seconds. An edit is refused if someone else has
// changed the configuration meanwhile.
//
// Java workers return secrets in plain text. The console hides password settings, settings named
// like secrets and passwords in URLs, also where an error repeats them.
package connectors

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
)

const (
	icon = "M9 3v5M15 3v5M6 8h12v4a6 6 0 0 1-12 0zM12 18v3"
	// refresh is how often the pages load again.
	refresh = 3 * time.Second
	// workerTimeout leaves a page the time to report a worker that is frozen.
	workerTimeout = 6 * time.Second
)

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Connectors", Path: "connectors", Icon: icon,
		Pages: map[string]web.PageFunc{"connectors": workerPage(listPage), "connector": workerPage(connectorPage)},
		Actions: map[string]web.Action{pause.path(): {Plan: pause.plan}, resume.path(): {Plan: resume.plan},
			restart.path(): {Plan: restart.plan}, remove.path(): {Plan: remove.plan},
			"connector-create": {Form: changing(createForm), Plan: changing(planCreate)},
			"connector-edit":   {Form: changing(editForm), Plan: changing(planEdit)}},
	}
}

func connectorURL(name string) string { return web.URL("connector", "name", name) }

// authorize requires DESCRIBE on the cluster, or ALTER for a change. A worker may check no rights,
// so a user whose rights are unknown has none.
func authorize(r *web.Request, isChange bool) (mayChange bool, err error) {
	if r.User.Connect == nil {
		return false, web.Errorf(http.StatusNotImplemented, "No Connect worker is configured. Set console.connect.url, or give troupe console --connect.")
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(r.Context(), r.User.Kafka)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return false, err
	}
	allows := func(operation kmsg.ACLOperation) bool {
		return max(response.ClusterAuthorizedOperations, 0)&(1<<operation) != 0
	}
	switch {
	case !allows(kmsg.ACLOperationDescribe):
		return false, web.Errorf(http.StatusForbidden, "Connectors need DESCRIBE on the cluster. An administrator can add an ACL.")
	case isChange && !allows(kmsg.ACLOperationAlter):
		return false, web.Errorf(http.StatusForbidden, "Changing a connector needs ALTER on the cluster. An administrator can add an ACL.")
	}
	return allows(kmsg.ACLOperationAlter), nil
}

// workerPage returns a page that is built from the answers of a worker. Its errors are those of the
// worker's client.
func workerPage(build func(ctx context.Context, r *web.Request, mayChange bool) (*web.Page, error)) web.PageFunc {
	return func(r *web.Request) (*web.Page, error) {
		if r.User.Connect == nil {
			return setupPage(r), nil
		}
		mayChange, err := authorize(r, false)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(r.Context(), workerTimeout)
		defer cancel()
		page, err := build(ctx, r, mayChange)
		if err == nil {
			return page, nil
		}
		if explained := explain(r, err); web.StatusOf(explained) != http.StatusServiceUnavailable {
			return nil, explained
		}
		return &web.Page{Title: "Connectors", Status: http.StatusServiceUnavailable, Refresh: refresh, Blocks: []web.Block{web.Notice{
			Tone: web.Bad, Title: "No worker answers", Text: "This page retries automatically.", Detail: clip(err.Error())}}}, nil
	}
}

func setupPage(r *web.Request) *web.Page {
	worker := r.Command("connect worker", nil, "--listen", "localhost:8083")
	if r.User.HasSession { // else its port would lend the user's rights to everybody on the machine
		worker = worker.With("--rest-kafka-logins")
	}
	return &web.Page{Title: "Connectors", Lead: "Connectors copy records between topics and databases, buckets, files and HTTP.",
		Blocks: []web.Block{
			web.Notice{Tone: web.Info, Title: "No Connect worker is configured", Text: "Connectors run in workers, Troupe's or Java's. Start one:",
				Commands: []string{worker.String()}},
			web.Notice{Tone: web.Info, Text: "Then start the nodes with its address, or troupe console with --connect and the address:",
				Commands: []string{"--set console.connect.url=http://localhost:8083"}},
		}}
}

// explain turns an error of the worker's client into sentences.
func explain(r *web.Request, err error) error {
	refusal, isRefused := errors.AsType[*client.Error](err)
	switch {
	case !isRefused:
		return web.Errorf(http.StatusServiceUnavailable, "No worker answers: %v", err)
	case refusal.Code == http.StatusUnauthorized && !r.User.Connect.HasLogin:
		return web.Errorf(http.StatusForbidden, "The worker asks for a login. The console has none of its own. "+
			"It passes on yours only if you have logged in with a password, and only over https or to localhost.")
	case refusal.Code == http.StatusUnauthorized:
		return web.Errorf(http.StatusForbidden, "The worker does not take your Kafka login. Start it with --rest-kafka-logins.")
	}
	status := min(max(refusal.Code, http.StatusBadRequest), http.StatusServiceUnavailable)
	return web.Errorf(status, "The worker has refused the request: %s", refusal.Message)
}
