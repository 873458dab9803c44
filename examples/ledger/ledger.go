// Package ledger is a service with tests on packages embed and chaos. It books each payment once.
package ledger

import (
	"context"

	"github.com/troupe-broker/troupe/sdk"
)

// Book books a payment in the database. It must ignore an id that it has booked before.
type Book func(id string, cents int) error

// Run books the payments until the context ends.
func Run(ctx context.Context, client *sdk.Client, book Book) error {
	payments := sdk.NewTopic(client, "payments", sdk.JSON[int]())
	return payments.Group("ledger").Consume(ctx, func(_ context.Context, r sdk.Record[int]) error {
		return book(r.Key, r.Value)
	})
}
