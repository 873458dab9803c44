package publishing

import (
	"bytes"
	"errors"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// budgetRefusal returns why the stream takes no new messages; nil if its budgets have room.
func (v *View) budgetRefusal() *server.ApiError {
	if v.FullBudget == "" {
		return nil
	}
	return server.NewJSStreamStoreFailedError(errors.New(protocol.FullBudgetReason(v.FullBudget)))
}

// checkBudget refuses a message under a full budget, unless it deletes something and the reserve
// has room for it.
func (v *View) checkBudget(m *Message) *server.ApiError {
	if v.FullBudget == "" || m.marker {
		return nil
	}
	if _, stored := v.Content.Totals(); m.deletes() && v.Reserve.Take(int64(stored), int64(m.size())) {
		return nil
	}
	return v.budgetRefusal()
}

// deletes reports whether a client publishes the message to delete a key or an object.
func (m *Message) deletes() bool {
	if operation := m.header("KV-Operation"); operation == "DEL" || operation == "PURGE" {
		return len(m.Data) == 0
	}
	return strings.HasPrefix(m.Subject, "$O.") && m.header(server.JSMsgRollup) != "" &&
		bytes.Contains(m.Data, []byte(`"deleted":true`))
}
