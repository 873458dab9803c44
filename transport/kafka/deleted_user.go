package kafka

import (
	"errors"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A deleted user's connection ends at its next request or response, and so does one whose password
// has changed or whose signing key was withdrawn. An idle connection has no access to lose, so no
// timer watches it.

var (
	errUserDeleted     = errors.New("the user was deleted, or the delegation token revoked")
	errPasswordChanged = errors.New("the password has changed since the login")
	errKeyWithdrawn    = errors.New("the key that has signed the token was withdrawn")
)

// loginOwner is what the metadata had of a SASL client's user at the login.
type loginOwner struct {
	name string
	user image.User
	// token is the id of the delegation token; empty for another login.
	token string
	// checked has the last passwords and tokens by which the login still counted.
	checked image.LoginVersion
}

// noteOwner remembers the user of a login that an image has just decided.
func (k *connection) noteOwner(c stage.Context, img *image.Image) {
	name := strings.TrimPrefix(k.principal, "User:")
	k.owner = &loginOwner{name: name, user: img.User(name)}
	if k.login.ByToken() {
		k.owner.token = k.login.Login(c.Now()).Token
	}
}

func (o *loginOwner) isDeleted(img *image.Image) bool {
	return (o.user.Exists && img.User(o.name) != o.user) || (o.token != "" && img.DelegationToken(o.token) == nil)
}

// hasOtherPassword reports whether the user exists, and the password of a login is no longer its
// own. login follows the changes that its own connection makes, and is nil without a password.
func (o *loginOwner) hasOtherPassword(img *image.Image, login *message.Login) bool {
	return o.token == "" && img.User(o.name).Exists && login.Revoked(img)
}

// checkOwner returns an error if the connection has to end because its user was deleted, its
// password changed or its signing key withdrawn.
func (k *connection) checkOwner(img *image.Image) (err error) {
	o := k.owner
	if o == nil {
		return nil
	}
	hasLostKey := k.login.HasLostKey()
	if o.checked == img.LoginVersion() && !hasLostKey {
		return nil
	}
	isDeleted, isChanged := o.isDeleted(img), o.hasOtherPassword(img, k.login.Login(time.Time{}))
	switch {
	case hasLostKey && k.resolveSettings(img).layers.Bool(setting.DeletedUserDisconnect):
		err = errKeyWithdrawn
	case !isDeleted && !isChanged:
		o.checked = img.LoginVersion()
	case isDeleted && k.resolveSettings(img).layers.Bool(setting.DeletedUserDisconnect):
		err = errUserDeleted
	case isChanged && k.resolveSettings(img).layers.Bool(setting.ChangedPasswordDisconnect):
		err = errPasswordChanged
	}
	if err != nil {
		k.opts.Audit.LoginFailed(k.auditClient(), o.name, err.Error())
	}
	return err
}

// withholdFromDeleted refuses a request whose user was deleted while it waited, as a fetch does.
// A write still gets its outcome, and so does the request by which users delete themselves.
func (k *connection) withholdFromDeleted(c stage.Context, r *Request) {
	if k.owner != nil && r.closeReason == nil && r.Key != produceKey && r.lease != changesMetadata {
		r.closeReason = k.checkOwner(k.latestImage(c, r.Image))
	}
}
