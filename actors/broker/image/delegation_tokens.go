package image

import (
	"iter"

	"github.com/troupe-broker/troupe/actors/message"
)

// DelegationToken returns a token, nil if there is none. It may have expired.
func (i *Image) DelegationToken(id string) *message.DelegationToken {
	t, _ := i.tokens.Get(id)
	return t
}

// DelegationTokens returns all tokens. Some may have expired.
func (i *Image) DelegationTokens() iter.Seq[*message.DelegationToken] {
	return func(yield func(*message.DelegationToken) bool) {
		i.tokens.Ascend("", func(_ string, t *message.DelegationToken) bool { return yield(t) })
	}
}

// DelegationTokenCount returns the number of tokens.
func (i *Image) DelegationTokenCount() int { return i.tokens.Len() }

func (d *Draft) setDelegationToken(r *message.DelegationTokenRecord) {
	unshare(&d.image.tokens, &d.copied.tokens)
	if r.Gone {
		d.image.tokens.Delete(r.ID)
		return
	}
	d.image.tokens.Set(r.ID, &r.DelegationToken)
}
