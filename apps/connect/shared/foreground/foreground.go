// Package foreground marks the check that comes before a connector runs outside a group of workers.
// No task of that run exists yet, so any task with the connector's name belongs to another run.
package foreground

import "context"

// UnnamedMark is among the settings of a connector whose name is only that of its file.
const UnnamedMark = "__troupe.unnamed"

type key struct{}

// Starting returns the context for such a check.
func Starting(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// IsStarting reports whether ctx comes from [Starting].
func IsStarting(ctx context.Context) bool { return ctx.Value(key{}) != nil }
