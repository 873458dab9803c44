package transfer

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// registry repeats the requests that a registry throttles or drops. All of them can be repeated.
type registry struct{ *rest.Client }

const (
	// A registry that answers gets more attempts than one that does not.
	busyAttempts, silentAttempts = 10, 3
	firstPause, longestPause     = 200 * time.Millisecond, time.Minute
	// listMax ends the paging of a registry whose list has no end.
	listMax = 1_000_000
)

func (r registry) do(ctx context.Context, method, path string, body, into any, params ...sr.Param) error {
	for attempt := 1; ; attempt++ {
		err := r.Explain(r.API.Do(sr.WithParams(ctx, params...), method, path, body, into))
		access, failed := errors.AsType[*rest.AccessError](err)
		if !failed || access.Refused || access.Status == http.StatusNotImplemented || attempt == busyAttempts ||
			(access.Status == 0 && attempt >= silentAttempts) {
			return err
		}
		if !delay.For(ctx, min(max(firstPause<<(attempt-1), access.RetryAfter), longestPause)) {
			return ctx.Err()
		}
	}
}

// find leaves into as it is if the registry lacks the resource, or its whole route.
func (r registry) find(ctx context.Context, path string, into any, params ...sr.Param) error {
	return unlessAbsent(r.do(ctx, http.MethodGet, path, nil, into, params...))
}

func unlessAbsent(err error) error {
	var status int
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		status = answer.StatusCode
	} else if access, ok := errors.AsType[*rest.AccessError](err); ok {
		status = access.Status
	}
	if status == http.StatusNotFound || status == http.StatusMethodNotAllowed || status == http.StatusNotImplemented {
		return nil
	}
	return err
}

// list reads pages until one has nothing new. Some registries limit a page without a sign of that,
// and others ignore the offset.
func list[T comparable](ctx context.Context, r registry, path string, params ...sr.Param) (all []T, err error) {
	seen := map[T]bool{}
	for len(all) < listMax {
		var page []T
		before := len(all)
		err := r.do(ctx, http.MethodGet, path, nil, &page, append(slices.Clip(params), sr.Offset(before))...)
		for _, item := range page {
			if !seen[item] {
				seen[item] = true
				all = append(all, item)
			}
		}
		if err != nil || len(all) == before {
			return all, err
		}
	}
	return nil, errors.New("the list " + path + " has more than a million entries")
}
