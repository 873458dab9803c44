package client

import (
	"context"
	"net/http"
)

// Compare returns the names of the settings that differ from a connector's, secrets included.
// Java's workers and those of release 0.4.0 answer 404.
func (c *Client) Compare(ctx context.Context, name string, settings map[string]string) ([]string, error) {
	return call[[]string](ctx, c, http.MethodPut, Path(name)+"/config/compare", settings)
}
