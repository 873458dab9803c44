package mysql

import (
	"cmp"
	"crypto/tls"
	"errors"
	"strings"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Numbers of the server's errors.
const (
	CodeDatabaseDenied    = 1044
	CodeAccessDenied      = 1045
	CodeUnknownDatabase   = 1049
	CodeUnknownColumn     = 1054
	CodeDuplicateKey      = 1062
	CodeSyntax            = 1064
	CodeTableDenied       = 1142
	CodeColumnDenied      = 1143
	CodeUnknownTable      = 1146
	CodeLockTimeout       = 1205
	CodeDeadlock          = 1213
	CodePrivilegeMissing  = 1227
	CodeDefinitionChanged = 1412

	codeKilled            = 1927
	codeInsecureTransport = 3159
	codeIdleTooLong       = 4031
)

// Code returns the number of an error of the server, or 0.
func Code(err error) uint16 {
	if refusal, is := errors.AsType[*protocol.MyError](err); is {
		return refusal.Code
	}
	return 0
}

// IsDenied reports whether the user lacks a privilege.
func IsDenied(err error) bool {
	switch Code(err) {
	case CodeDatabaseDenied, CodeAccessDenied, CodeTableDenied, CodeColumnDenied, CodePrivilegeMissing:
		return true
	}
	return false
}

// isOutage reports whether the server has ended or refused a session for a cause that passes.
func isOutage(code uint16) bool {
	switch code {
	case protocol.ER_CON_COUNT_ERROR, protocol.ER_SERVER_SHUTDOWN, protocol.ER_CANT_CREATE_THREAD,
		protocol.ER_TOO_MANY_USER_CONNECTIONS, protocol.ER_USER_LIMIT_REACHED, protocol.ER_NET_READ_ERROR,
		protocol.ER_NET_READ_INTERRUPTED, protocol.ER_NET_ERROR_ON_WRITE, protocol.ER_NET_WRITE_INTERRUPTED,
		codeKilled, codeIdleTooLong:
		return true
	}
	return false
}

// explain names the setting that a failed login points to.
func (s *Server) explain(err error) error {
	if invalid, is := errors.AsType[*connect.SettingError](err); is {
		return invalid
	}
	at := func(v Value) string { return cmp.Or(v.Setting, s.Host.Setting) }
	if refusal, is := errors.AsType[*protocol.MyError](err); is {
		const format = "the server refuses the connection: %s"
		if isOutage(refusal.Code) {
			return connect.Unavailable(connect.Invalid(s.Host.Setting, format, refusal.Message))
		}
		cause := map[uint16]Value{CodeAccessDenied: s.Password, CodeUnknownDatabase: s.Database,
			CodeDatabaseDenied: s.Database, codeInsecureTransport: s.SSLMode}[refusal.Code]
		return connect.Invalid(cmp.Or(cause.Setting, s.User.Setting), format, refusal.Message)
	}
	if cause, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return connect.Invalid(at(s.TrustStore), "the server's certificate is not trusted: %v", cause.Err)
	}
	if ssl.IsAlert(err) {
		return connect.Invalid(at(s.SSLMode), "the server refuses the TLS handshake: %v", err)
	}
	// The library has no types for these.
	switch text := err.Error(); {
	case strings.Contains(text, "auth plugin"):
		return connect.Invalid(s.User.Setting,
			"%v: identify the user with caching_sha2_password, mysql_native_password or ed25519", err)
	case strings.Contains(text, "remote error: tls"):
		return connect.Invalid(at(s.KeyStore), "the server refuses the client's certificate: %v", err)
	}
	return connect.Unavailable(connect.Invalid(s.Host.Setting,
		"the database cannot be reached, check host and port: %v", err))
}
