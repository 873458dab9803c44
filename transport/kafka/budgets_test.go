package kafka

import (
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// BenchmarkProduceUnderBudgets measures the smallest request, to a compacted topic that has one of
// the budgets. Only such a topic makes the listener look at budgets.
func BenchmarkProduceUnderBudgets(b *testing.B) {
	for _, count := range []int{0, 1000} {
		b.Run(fmt.Sprint("budgets=", count), func(b *testing.B) {
			const topic = "team0.orders"
			records := []message.MetadataRecord{&message.ConfigRecord{Key: "cleanup.policy", Value: new("compact"),
				Resource: message.Resource{Kind: message.ResourceTopic, Name: topic}}}
			for i := range count {
				records = append(records, &message.ConfigRecord{Key: protocol.BudgetBytes, Value: new("1000000"),
					Resource: message.Resource{Kind: message.ResourceBudget, Name: fmt.Sprintf("team%d.", i)}})
			}
			h := newHarness(b, cluster(map[string]int{topic: 1}, records...))
			h.quiet = true
			h.wire.quiet = true
			appended, appends := &message.Appended{}, 0
			h.reply = func(message.Address, any) any {
				appends++
				return appended
			}
			frame := request(produceOf(-1, topic, batch(1)), 9, 1)
			b.ReportAllocs()
			for b.Loop() {
				h.tell(&Frame{Bytes: frame})
			}
			if appends == 0 {
				b.Fatal("nothing was appended")
			}
		})
	}
}
