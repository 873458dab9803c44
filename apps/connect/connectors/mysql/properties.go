package mysql

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// switches are the obeyed properties that are true or false.
const switches = `useSSL ssl requireSSL verifyServerCertificate trustServerCertificate disableSslHostnameVerification
	allowPublicKeyRetrieval createDatabaseIfNotExist tinyInt1isBit yearIsDateType`

// obeyedProperties are the others that have an effect, here or in a connector.
const obeyedProperties = `sslMode sslmode ssl-mode tls ssl-ca serverSslCert trustStore trustStorePassword
	trustCertificateKeyStoreUrl trustCertificateKeyStorePassword keyStore keyStorePassword keyPassword
	clientCertificateKeyStoreUrl clientCertificateKeyStorePassword tlsVersions enabledTLSProtocols
	enabledSslProtocolSuites sessionVariables initSql connectTimeout connectionTimeZone serverTimezone timezone
	zeroDateTimeBehavior`

// harmlessProperties tune a driver, or allow something that we never do.
const harmlessProperties = `useunicode characterencoding charactersetresults charset connectioncollation collation
	autoreconnect autoreconnectforpools failoverreadonly maxreconnects initialtimeout retriesalldown sockettimeout
	tcpkeepalive tcpnodelay tcprcvbuf tcpsndbuf rewritebatchedstatements allowmultiqueries usecursorfetch
	defaultfetchsize useserverprepstmts cacheprepstmts prepstmtcachesize prepstmtcachesqllimit cachecallablestmts
	cacheresultsetmetadata cacheserverconfiguration uselocalsessionstate uselocaltransactionstate elidesetautocommits
	maintaintimestats usecompression useinformationschema nullcatalogmeanscurrent nulldatabasemeanscurrent
	nullnamepatternmatchesall uselegacydatetimecode usejdbccomplianttimezoneshift usetimezone useaffectedrows
	useoldaliasmetadatabehavior usebulkstmts usepipelineauth usebatchmultisend usemysqlmetadata permitmysqlscheme
	allowloadlocalinfile allowlocalinfile allowurlinlocalinfile autodeserialize maxallowedpacket interactiveclient
	nettimeoutforstreamingresults connectionattributes applicationname logger profilesql logslowqueries
	dumpqueriesonexception trustcertificatekeystoretype clientcertificatekeystoretype truststoretype keystoretype
	fallbacktosystemkeystore parsetime transformedbitisboolean jdbccomplianttruncation databaseterm useconfigs
	pinglobaltxtophysicalconnection noaccesstoprocedurebodies allowcleartextpasswords allownativepasswords
	preserveinstants forceconnectiontimezonetosession stringtype`

// DriverProperties returns the parameters of a URL that can also be given as connection.NAME. Those
// that end in Password are secrets.
func DriverProperties() []string { return strings.Fields(switches + " " + obeyedProperties) }

// isKnownProperty takes a name in lower case.
func isKnownProperty(name, value string) bool {
	switch name {
	case "user", "password":
		return true
	case "fallbacktosystemtruststore", "sendfractionalseconds":
		return value == "true"
	case "readonly", "paranoid":
		return value == "false"
	}
	return slices.Contains(strings.Fields(harmlessProperties), name) ||
		slices.ContainsFunc(DriverProperties(), func(known string) bool { return strings.EqualFold(known, name) })
}

// addProperty keeps the first value of a name.
func (s *Server) addProperty(name string, v Value) {
	if v.Text == "" || s.Property(name) != "" {
		return
	}
	if s.properties == nil {
		s.properties = map[string]Value{}
	}
	s.properties[strings.ToLower(name)] = v
}

// Property returns a property of the driver, such as tinyInt1isBit, or "".
func (s *Server) Property(name string) string { return s.property(name).Text }

// TimeZone returns the driver's connectionTimeZone, under any of its names.
func (s *Server) TimeZone() Value {
	return s.property("connectionTimeZone", "serverTimezone", "timezone")
}

// property returns the first that is given.
func (s *Server) property(names ...string) Value {
	for _, name := range names {
		if v, has := s.properties[strings.ToLower(name)]; has {
			return v
		}
	}
	return Value{}
}

func (s *Server) isOn(names ...string) bool { return s.property(names...).isOneOf("true", "yes", "1") }

func (s *Server) isOff(names ...string) bool { return s.property(names...).isOneOf("false", "no", "0") }

func (v Value) isOneOf(texts ...string) bool {
	return slices.Contains(texts, strings.ToLower(strings.TrimSpace(v.Text)))
}

// applyProperties fills in the values that are still empty, and refuses unknown properties.
func (s *Server) applyProperties(isMariaDB bool) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.properties)) {
		if v := s.properties[name]; !isKnownProperty(name, v.Text) {
			errs = append(errs, connect.Invalid(v.Setting,
				"the driver's property %q is not supported: remove it, or %s",
				text.Clip(name, 40), connect.AdviceJavaWorker))
		}
	}
	for name := range strings.FieldsSeq(switches) {
		if v := s.property(name); v.Text != "" && !s.isOn(name) && !s.isOff(name) {
			errs = append(errs, connect.Invalid(v.Setting, "%s must be true or false", name))
		}
	}
	s.User.fill(s.property("user"))
	s.Password.fill(s.property("password"))
	s.TrustStore.fill(s.property("trustCertificateKeyStoreUrl", "trustStore", "serverSslCert", "ssl-ca"))
	s.TrustStorePassword.fill(s.property("trustCertificateKeyStorePassword", "trustStorePassword"))
	s.KeyStore.fill(s.property("clientCertificateKeyStoreUrl", "keyStore"))
	s.KeyStorePassword.fill(s.property("clientCertificateKeyStorePassword", "keyStorePassword"))
	s.KeyPassword.fill(s.property("keyPassword"))
	s.SSLMode.fill(s.property("sslMode", "ssl-mode", "tls"))
	s.SSLMode.fill(Value{s.property("useSSL", "ssl", "requireSSL").Setting, s.modeOfSwitches(isMariaDB)})
	if v := s.property("sessionVariables"); v.Text != "" {
		s.Statements = append(s.Statements, Value{v.Setting, "SET " + strings.Join(splitStatements(v.Text), ", ")})
	}
	s.addStatements(s.property("initSql"))
	if ms, _ := strconv.ParseInt(s.Property("connectTimeout"), 10, 32); ms > 0 {
		s.Timeout = max(time.Duration(ms)*time.Millisecond, time.Second)
	}
	_, err := s.sslMode()
	return errors.Join(append(errs, err)...)
}

// modeOfSwitches translates the properties that the drivers had before sslMode.
func (s *Server) modeOfSwitches(isMariaDB bool) string {
	isWanted := s.isOn("useSSL", "ssl") || s.isOn("requireSSL")
	verifiesByDefault := isMariaDB && isWanted && !s.isOn("trustServerCertificate")
	switch {
	case s.isOff("useSSL", "ssl") && !isWanted:
		return "disabled"
	case verifiesByDefault && !s.isOn("disableSslHostnameVerification"):
		return "verify_identity"
	case s.isOn("verifyServerCertificate") && s.TrustStore.Text == "":
		return "verify_identity"
	case verifiesByDefault, s.isOn("verifyServerCertificate"):
		return "verify_ca"
	case isWanted:
		return "required"
	}
	return ""
}

func (s *Server) addStatements(list Value) {
	for _, statement := range splitStatements(list.Text) {
		s.Statements = append(s.Statements, Value{list.Setting, statement})
	}
}

// splitStatements splits at semicolons. Two of them stand for one within a statement.
func splitStatements(list string) (all []string) {
	for statement := range strings.SplitSeq(strings.ReplaceAll(list, ";;", "\x00"), ";") {
		if strings.TrimSpace(statement) != "" {
			all = append(all, strings.ReplaceAll(statement, "\x00", ";"))
		}
	}
	return all
}
