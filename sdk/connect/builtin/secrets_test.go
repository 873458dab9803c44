package builtin

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
)

func TestSecretsOfIcebergAndMySQLAreHidden(t *testing.T) {
	const urls = `connection.password connection.url=jdbc:mysql://u:XXXX@h/d connection.url=mysql://u:X@XXXX@h/d
		connection.url=jdbc:mariadb://h/d?user=u&password=XXXX connection.url=jdbc:mysql://h/d?trustStorePassword=XXXX
		connection.url=jdbc:mysql://h/d?password1=XXXX connection.url=jdbc:mysql://(host=h,password=XXXX)/d
		connection.url=mysql://u@server:XXXX@h/d connection.url=mysql://u:XX~XX@h
		connection.url=jdbc:mysql://h/d?password=XX;XX~XX&user=u`
	catalog := &plan.Catalog{Connectors: Connectors()}
	for class, settings := range map[string]string{
		"IcebergSink": `.token .credential .header.Authorization .header.x-tenant .uri=https://u:XXXX@h/
			.oauth2-server-uri=https://h/?client_secret=XXXX .s3.secret-access-key .s3.session-token .s3.sse.key
			.rest.secret-access-key .rest.auth.basic.password .adls.sas-token.a .adls.connection-string.a
			.adls.auth.shared-key.account.key .gcs.credentials.json .gcs.oauth2.token .jdbc.password
			.table-default.s3.secret-access-key iceberg.hadoop.fs.s3a.secret.key iceberg.kafka.sasl.jaas.config
			iceberg.kafka.ssl.keystore.key iceberg.credential`,
		"io.debezium.connector.mysql.MySqlConnector": `database.password database.ssl.keystore.password driver.password
			driver.trustCertificateKeyStorePassword schema.history.internal.producer.sasl.jaas.config
			database.history.consumer.ssl.key.password schema.history.internal.jdbc.url=jdbc:mysql://u:XXXX@h/d
			schema.history.internal.azure.storage.account.connectionstring`,
		"io.confluent.connect.jdbc.JdbcSinkConnector":   urls,
		"io.confluent.connect.jdbc.JdbcSourceConnector": urls,
	} {
		for setting := range strings.FieldsSeq(settings) {
			name, value, hasValue := strings.Cut(strings.ReplaceAll(setting, "~", " "), "=")
			if !hasValue {
				value = "XXXX"
			}
			if name[0] == '.' {
				name = "iceberg.catalog" + name
			}
			shown := catalog.Hide(map[string]string{"connector.class": class, name: value})[name]
			if strings.Contains(shown, "XX") || !strings.Contains(shown, plan.Hidden) {
				t.Errorf("%s shows %s=%s", class, name, shown)
			}
		}
	}
}
