package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestURLsAsPeopleWriteThem(t *testing.T) {
	for address, want := range map[string]string{
		" jdbc:mysql://db/shop ":                                     "db:3306/shop   ",
		"mysql://ann:p%40s@s+@db:1/a%20b?ssl-mode=REQUIRED":          "db:1/a b ann p@s@s+ REQUIRED",
		"jdbc:mysql://db?user=ann&password=5%+;x&amp;useSSL=false":   "db:3306 ann 5%+;x disabled",
		"jdbc:mysql://db/s?&verifyServerCertificate=false&useSSL":    "db:3306/s   required",
		"jdbc:mysql://db/s?verifyServerCertificate=true":             "db:3306/s   verify_identity",
		"jdbc:mariadb://db/s?useSsl=true":                            "db:3306/s   verify_identity",
		"jdbc:mariadb://db/s?useSsl=true&trustServerCertificate=yes": "db:3306/s   required",
		"jdbc:mariadb:sequential://a:1,[::1]:2/s?autoReconnect=true": "a,::1:1,2/s   ",
	} {
		s := &Server{}
		err := s.SetURL(Value{"url", address})
		if got := fmt.Sprintf("%s %s %s %s", s, s.User.Text, s.Password.Text, s.SSLMode.Text); err != nil ||
			got != want {
			t.Errorf("%s: %q, %v", address, got, err)
		}
	}
}

func TestFaultyURLsAreRefusedWithoutTheirPassword(t *testing.T) {
	for _, rest := range []string{"ann:secret/1@db/s", "ann:secret?1@db/s", "db/s;password=secret",
		"db?password=a&secret",
		"db?sslMode=secret", "db?useSSL=ture", "db?serverRSAPublicKeyFile=k", "db?socketFactory=f",
		"db?readOnly=true"} {
		err := (&Server{}).SetURL(Value{"url", "jdbc:mysql://" + rest})
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", rest, err)
		}
	}
}

func TestSecurityPropertiesAreObeyedOrRefused(t *testing.T) {
	for setting, want := range map[string]string{
		"database.requireSSL=true":                     "required",
		"database.sslmode=require":                     "require",
		"driver.sslMode=VERIFY_CA":                     "VERIFY_CA",
		"database.ssl.mode=verify-full":                "verify-full",
		"database.history.producer.ssl.key.password=x": "",
		"database.dbname=shop":                         "",
		"database.ssl.mod=required":                    "refused",
		"database.tlsCiphersuites=x":                   "refused",
	} {
		name, value, _ := strings.Cut(setting, "=")
		c, err := connect.NewConfig(Settings(),
			map[string]string{"database.hostname": "db", "database.user": "u", name: value})
		if err != nil {
			t.Fatal(err)
		}
		s, err := DatabaseServer(&connect.Task{Config: c})
		if (err != nil) != (want == "refused") || (err == nil && s.SSLMode.Text != want) {
			t.Errorf("%s: %q, %v", setting, s.SSLMode.Text, err)
		}
	}
}
