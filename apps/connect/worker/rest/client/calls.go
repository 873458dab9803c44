package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Path returns that of a connector.
func Path(name string) string { return "/connectors/" + escape(name) }

// escape returns a name as one segment of a path. The empty name must not select the collection.
func escape(name string) string {
	if strings.Trim(name, ".") == "" {
		return cmp.Or(strings.ReplaceAll(name, ".", "%2E"), "%20")
	}
	return url.PathEscape(name)
}

func (c *Client) do(ctx context.Context, method, path string) error {
	_, err := call[none](ctx, c, method, path, nil)
	return err
}

// Server describes the worker that answers.
func (c *Client) Server(ctx context.Context) (Server, error) {
	return call[Server](ctx, c, http.MethodGet, "/", nil)
}

// Names returns those of all connectors, in order.
func (c *Client) Names(ctx context.Context) ([]string, error) {
	names, err := call[[]string](ctx, c, http.MethodGet, "/connectors", nil)
	slices.Sort(names)
	return names, err
}

// List returns all connectors with status and info, in the order of their names.
func (c *Client) List(ctx context.Context) (all []Connector, err error) {
	byName, err := call[map[string]Connector](ctx, c, http.MethodGet, "/connectors?expand=status&expand=info", nil)
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		connector := byName[name]
		connector.Info.Name = name
		connector.Status.Name = name
		all = append(all, connector)
	}
	return all, err
}

// Info returns a connector.
func (c *Client) Info(ctx context.Context, name string) (Info, error) {
	return call[Info](ctx, c, http.MethodGet, Path(name), nil)
}

// Status returns that of a connector.
func (c *Client) Status(ctx context.Context, name string) (Status, error) {
	return call[Status](ctx, c, http.MethodGet, Path(name)+"/status", nil)
}

// Create adds a connector. If it exists, the error has the status 409.
func (c *Client) Create(ctx context.Context, request Creation) (Info, error) {
	return call[Info](ctx, c, http.MethodPost, "/connectors", request)
}

// Put creates a connector, or replaces its settings.
func (c *Client) Put(ctx context.Context, name string, settings map[string]string) (Info, error) {
	return call[Info](ctx, c, http.MethodPut, Path(name)+"/config", settings)
}

// Patch changes some settings, and removes those that are nil.
func (c *Client) Patch(ctx context.Context, name string, changes map[string]*string) (Info, error) {
	return call[Info](ctx, c, http.MethodPatch, Path(name)+"/config", changes)
}

// Delete deletes a connector. Its offsets stay.
func (c *Client) Delete(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodDelete, Path(name))
}

// Purge deletes a connector with its offsets, and what it has made in the other system. Java's
// worker would only delete it, so Purge refuses that worker.
func (c *Client) Purge(ctx context.Context, name string) error {
	server, err := c.Server(ctx)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(server.Commit, CommitPrefix) {
		return errors.New("only Troupe's workers can purge: stop the connector, reset its offsets, and delete it")
	}
	return c.do(ctx, http.MethodDelete, Path(name)+"?purge=true")
}

// Pause pauses a connector.
func (c *Client) Pause(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodPut, Path(name)+"/pause")
}

// Resume lets a paused or stopped connector run.
func (c *Client) Resume(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodPut, Path(name)+"/resume")
}

// Stop stops a connector, after which its offsets can be changed.
func (c *Client) Stop(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodPut, Path(name)+"/stop")
}

// Restart restarts a connector with all its tasks, or with the failed ones.
func (c *Client) Restart(ctx context.Context, name string, onlyFailed bool) error {
	return c.do(ctx, http.MethodPost, fmt.Sprintf("%s/restart?includeTasks=true&onlyFailed=%t", Path(name), onlyFailed))
}

// RestartTask restarts one task.
func (c *Client) RestartTask(ctx context.Context, name string, task int) error {
	return c.do(ctx, http.MethodPost, fmt.Sprintf("%s/tasks/%d/restart", Path(name), task))
}

// Topics returns those that a connector has used.
func (c *Client) Topics(ctx context.Context, name string) ([]string, error) {
	all, err := call[map[string]Topics](ctx, c, http.MethodGet, Path(name)+"/topics", nil)
	return all[name].Topics, err
}

// ResetTopics empties the list of Topics.
func (c *Client) ResetTopics(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodPut, Path(name)+"/topics/reset")
}

// Offsets returns those of a connector.
func (c *Client) Offsets(ctx context.Context, name string) ([]Offset, error) {
	all, err := call[Offsets](ctx, c, http.MethodGet, Path(name)+"/offsets", nil)
	return all.Offsets, err
}

// AlterOffsets sets or deletes offsets of a stopped connector.
func (c *Client) AlterOffsets(ctx context.Context, name string, offsets []Offset) error {
	_, err := call[none](ctx, c, http.MethodPatch, Path(name)+"/offsets", Offsets{offsets})
	return err
}

// ResetOffsets deletes all offsets of a stopped connector.
func (c *Client) ResetOffsets(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodDelete, Path(name)+"/offsets")
}

// Plugins returns the classes of connectors, or those of all kinds.
func (c *Client) Plugins(ctx context.Context, connectorsOnly bool) ([]Plugin, error) {
	all, err := call[[]Plugin](ctx, c, http.MethodGet, fmt.Sprintf("/connector-plugins?connectorsOnly=%t", connectorsOnly), nil)
	return slices.DeleteFunc(all, func(p Plugin) bool { return p.AliasOf != "" }), err
}

// Definitions returns the settings of a class.
func (c *Client) Definitions(ctx context.Context, class string) ([]Definition, error) {
	return call[[]Definition](ctx, c, http.MethodGet, "/connector-plugins/"+escape(class)+"/config", nil)
}

// Validate checks the settings of a connector, with its name. Wrong settings are no error.
func (c *Client) Validate(ctx context.Context, settings map[string]string) (Validation, error) {
	class := strings.TrimSpace(settings["connector.class"])
	if class == "" {
		return Validation{}, errors.New("connector.class: it is missing")
	}
	return call[Validation](ctx, c, http.MethodPut, "/connector-plugins/"+escape(class)+"/config/validate", settings)
}

// ReviewTakeover asks one of Troupe's workers about a Java connector. Problems are no error.
func (c *Client) ReviewTakeover(ctx context.Context, request Takeover) (TakeoverReview, error) {
	review, err := call[TakeoverReview](ctx, c, http.MethodPut, "/takeover/validate", request)
	if HasStatus(err, http.StatusNotFound) {
		err = errors.New("the worker is too old for a takeover: upgrade it")
	}
	return review, err
}
