package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A change of access rules, users, quotas and delegation tokens is answered once this node applies
// it, so that it holds for what the client does next (S137).
const (
	awaitImageTimeout = 5 * time.Second
	awaitImageBackoff = 2 * time.Millisecond
)

// awaitImage calls then once this node's metadata image has a change, but at the latest after
// awaitImageTimeout. The request's image is current by then.
func (r *Request) awaitImage(c stage.Context, changed func(img *image.Image) bool, then func(c stage.Context)) {
	r.await(c, awaitImageTimeout, func(stage.Context) bool { return changed(r.Image) }, then)
}

// await calls then once a condition holds with the latest image, or after a timeout.
func (r *Request) await(c stage.Context, timeout time.Duration, holds func(c stage.Context) bool, then func(c stage.Context)) {
	until := c.Now().Add(timeout)
	var look func(c stage.Context)
	look = func(c stage.Context) {
		r.Image = r.conn.latestImage(c, r.Image)
		if !holds(c) && c.Now().Before(until) {
			r.After(c, awaitImageBackoff, look)
			return
		}
		then(c)
	}
	look(c)
}
