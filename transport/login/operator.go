package login

import (
	"cmp"
	"context"
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
)

// ErrNoOperator is the refusal of a user who may not describe the cluster.
const ErrNoOperator Refusal = "the user may not describe the cluster"

// LogInOperator returns the user of a request who may describe the cluster. It delays no refusal,
// and waits for no keys: the port serves few requests at a time.
func (p *Port) LogInOperator(policy *access.Policy, r *http.Request) (access.Client, error) {
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	l, err := p.LogIn(r.WithContext(noWait), admitAll)
	img := p.image()
	if err != nil || img == nil {
		return access.Client{}, cmp.Or[error](err, ErrEnded)
	}
	who := access.Client{Principal: l.Principal, Groups: l.Groups, Address: access.RemoteAddress(r.RemoteAddr)}
	right := access.OnCluster(kmsg.ACLOperationDescribe)
	if d := policy.Decide(img, who, right); !d.Allowed {
		p.audit.Denied(p.client(FromRequest(r), l.Principal), "GET", right, d.String())
		return access.Client{}, ErrNoOperator
	}
	return who, nil
}
