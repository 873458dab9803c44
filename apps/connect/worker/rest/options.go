package rest

import (
	"errors"
	"log/slog"

	"github.com/troupe-broker/troupe/sdk"
)

// Options are those of a Server. Its errors name the flags of troupe connect worker.
type Options struct {
	// Listen is HOST:PORT (--listen). Without logins it serves only loopback, unless AllowAnonymous
	// is set.
	Listen string
	// CertFile and KeyFile turn TLS on (--rest-cert, --rest-key). They are read again when they
	// change, like the other files.
	CertFile, KeyFile string
	// ClientCAFile has the authorities of the certificates that clients must show
	// (--rest-client-ca). A certificate counts as a login.
	ClientCAFile string
	// UsersFile has the names and passwords of those who may use the API (--rest-users).
	UsersFile string
	// KafkaLogins lets the users of the brokers log in (--rest-kafka-logins). It needs Client.
	KafkaLogins bool
	// AllowAnonymous serves other machines without a login (--rest-allow-anonymous).
	AllowAnonymous bool
	// Hosts are further names under which clients reach the port (--rest-host). Names are checked
	// if there are some, or no logins.
	Hosts []string

	// Client is the worker's connection to the brokers.
	Client *sdk.Client
	// Version is the program's release.
	Version string
	// Log is slog's default if it is nil.
	Log *slog.Logger
	// Level is that of the worker's log, which /admin/loggers changes. Without it a change is refused.
	Level *slog.LevelVar
}

func (o *Options) takesPasswords() bool { return o.UsersFile != "" || o.KafkaLogins }

func (o *Options) hasLogins() bool { return o.takesPasswords() || o.ClientCAFile != "" }

func (o *Options) isLoopbackOnly() bool { return !o.hasLogins() && !o.AllowAnonymous }

// check refuses options that would not have their effect.
func (o *Options) check() error {
	switch {
	case (o.CertFile == "") != (o.KeyFile == ""):
		return errors.New("TLS needs both --rest-cert and --rest-key")
	case o.ClientCAFile != "" && o.CertFile == "":
		return errors.New("--rest-client-ca needs TLS: add --rest-cert and --rest-key")
	case o.AllowAnonymous && o.hasLogins():
		return errors.New("--rest-allow-anonymous contradicts the logins of --rest-users, --rest-kafka-logins and --rest-client-ca: remove one")
	case o.KafkaLogins && o.Client == nil:
		return errors.New("--rest-kafka-logins needs a client of the brokers")
	}
	return nil
}
