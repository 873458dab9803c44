package transactions

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func planEnd(r *web.Request) (*web.Change, error) {
	id := r.Value("id")
	if id == "" {
		return nil, web.Invalid("The URL does not specify a transactional ID.")
	}
	t, err := r.Admin().DescribeTransaction(r.Context(), id)
	if err == nil {
		err = t.CheckEnd()
	}
	if err != nil {
		return nil, explainRefusal(err)
	}
	return &web.Change{
		Question: "End the transaction of " + id + "?",
		Lead:     "Its records are discarded, and its producer is fenced. A producer that is still alive fails with its next request.",
		Preview:  []web.Block{facts(t), partitionTable(r, t)},
		Commands: []text.Command{r.Command("txn end", []string{id})},
		Button:   "End transaction", Destroys: true, Back: web.TransactionURL(id),
		Do: func(r *web.Request) (web.Done, error) {
			now, err := r.Admin().DescribeTransaction(r.Context(), id)
			if err == nil {
				err = now.CheckEnd()
			}
			if err != nil {
				return web.Done{}, explainRefusal(err)
			}
			if now.IsOpen() && (now.Producer != t.Producer || now.Epoch != t.Epoch || t.Age()-now.Age() > time.Millisecond) {
				return web.Done{}, web.Errorf(http.StatusConflict, "That transaction has ended, and a producer is alive. Nothing was changed.")
			}
			_, err = r.Admin().EndTransaction(r.Context(), id)
			return web.Done{Message: "The transaction has ended.", URL: web.TransactionURL(id)}, explainRefusal(err)
		},
	}, nil
}

func abortLink(producer int64) web.Link {
	return web.Link{Text: "Abort", URL: web.URL("transaction-abort", "producer", strconv.FormatInt(producer, 10)), Tone: web.Bad}
}

func planAbort(r *web.Request) (*web.Change, error) {
	producer, err := r.Number("producer", -1, 0, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	list, err := r.Admin().ListTransactions(r.Context())
	if err != nil {
		return nil, err
	}
	parts := slices.DeleteFunc(list.Hanging, func(p admin.TransactionPart) bool { return p.Producer != producer })
	if len(parts) == 0 {
		return nil, web.Errorf(http.StatusNotFound, "No hanging transaction of this producer is known. %s", strings.Join(list.Unchecked, " "))
	}
	return &web.Change{
		Question: fmt.Sprintf("Abort the hanging transaction of producer %d?", producer),
		Lead:     "Its records in these partitions are discarded, and consumers with read_committed go on.",
		Preview:  []web.Block{web.NewTable(r, "partitions", parts, partColumns()...)},
		Commands: []text.Command{r.Command("txn end", nil, "--producer", strconv.FormatInt(producer, 10))},
		Button:   "Abort transaction", Destroys: true, Back: web.URL("transactions"),
		Do: func(r *web.Request) (web.Done, error) {
			for i, p := range parts {
				if err := r.Admin().AbortTransaction(r.Context(), p, admin.AbortOptions{}); err != nil {
					return web.Done{}, web.Partly(i, len(parts), "partitions have aborted the transaction", explainRefusal(err))
				}
			}
			message := "The transaction is aborted in " + text.Plural(len(parts), "partition") + "."
			return web.Done{Message: message, URL: web.URL("transactions")}, nil
		},
	}, nil
}

// explainRefusal turns a refusal of package admin into sentences.
func explainRefusal(err error) error {
	switch {
	case errors.Is(err, admin.ErrNoOpenTransaction):
		return web.Errorf(http.StatusConflict, "The transaction has ended already.")
	case errors.Is(err, admin.ErrCommitDecided):
		return web.Errorf(http.StatusConflict, "The coordinator has decided to commit the transaction, so it cannot be aborted.")
	case errors.Is(err, admin.ErrNotHanging), errors.Is(err, admin.ErrUnknownOutcome):
		return web.Errorf(http.StatusConflict, "A coordinator may yet commit the transaction, so it was not aborted.")
	}
	return err
}

// mayAbort reports whether the user may write markers. It is true if that is unknown.
func mayAbort(r *web.Request) bool {
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
	defer cancel()
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	described, err := q.RequestWith(ctx, r.User.Kafka)
	return err != nil || described.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter|1<<kmsg.ACLOperationClusterAction) != 0
}
