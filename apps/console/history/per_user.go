package history

import (
	"slices"
	"sync"
	"time"
	"weak"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/web"
)

const (
	// usersMax is for how many users a value is kept, and keptFor how long after its last use.
	usersMax = 16
	keptFor  = time.Hour
)

// PerUser keeps a value between the requests of each user. The zero value is ready.
type PerUser[T any] struct {
	mu sync.Mutex
	// all has the most recently used last.
	all []userValue[T]
}

// userKey has the client too, since rights can depend on the address that it connects from.
type userKey struct {
	principal string
	client    weak.Pointer[kgo.Client]
}

type userValue[T any] struct {
	key   userKey
	used  time.Time
	value *T
}

// Of returns the value of a request's user, which is zero at first.
func (p *PerUser[T]) Of(r *web.Request) *T {
	p.mu.Lock()
	defer p.mu.Unlock()
	one := userValue[T]{userKey{r.User.Principal, weak.Make(r.User.Kafka)}, time.Now(), new(T)}
	p.all = slices.DeleteFunc(p.all, func(other userValue[T]) bool {
		if other.key == one.key {
			one.value = other.value
		}
		return other.key == one.key || time.Since(other.used) > keptFor
	})
	p.all = append(slices.Delete(p.all, 0, max(len(p.all)+1-usersMax, 0)), one)
	return one.value
}
