// Package rest serves Kafka Connect's REST API for a worker. It has no stable API.
//
// [Listen] takes the port, whose address becomes the worker's name. [Server.Serve] then answers.
package rest

import (
	"log/slog"

	"github.com/troupe-broker/troupe/sdk"
)

// Options are those of a Server. Its errors name the flags of troupe connect worker.
type Options struct {
	// Listen is HOST:PORT (--listen). Without logins it must be a loopback address, unless
	// AllowAnonymous is set.
	Listen string
	// CertFile and KeyFile turn TLS on (--listen-cert, --listen-key). They are read again when they
	// change, like the other files.
	CertFile, KeyFile string
	// ClientCAFile has the authorities of the certificates that clients must show
	// (--listen-client-ca). A certificate counts as a login.
	ClientCAFile string
	// UsersFile has the names and passwords of those who may use the API (--users).
	UsersFile string
	// KafkaLogins lets the users of the brokers log in (--kafka-logins). It needs Client.
	KafkaLogins bool
	// AllowAnonymous serves other machines without a login (--allow-anonymous).
	AllowAnonymous bool
	// Hosts are further names under which clients without a login reach the port (--hosts).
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
