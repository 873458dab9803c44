package api

import (
	"context"
	"net/http"
	"net/url"
)

// ConfigMap reads the data of a ConfigMap.
func (c *Client) ConfigMap(ctx context.Context, name string) (map[string]string, error) {
	m, err := get[struct{ Data map[string]string }](ctx, c, c.corePath("configmaps/"+url.PathEscape(name)))
	return m.Data, err
}

// SetKey changes one key of a ConfigMap, and leaves the others alone.
func (c *Client) SetKey(ctx context.Context, name, key, value string) error {
	patch := object{"data": object{key: value}}
	return c.send(ctx, http.MethodPatch, c.corePath("configmaps/"+url.PathEscape(name)), patch, nil)
}
