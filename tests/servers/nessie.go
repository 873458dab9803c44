package servers

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/freeport"
)

// StartNessie starts the catalog in memory, with its warehouse in s3. It returns the settings with
// which a connector reaches both, as NAME=VALUE.
func StartNessie(t *testing.T, s3 *S3) (settings []string) {
	t.Helper()
	tools, dir := filepath.Dir(installed(t, "troupe-peers/nessie-0.99.0/.complete")), t.TempDir()
	addresses, err := freeport.Find(2)
	must(t, err)
	arguments := smallJava(dir)
	for i, listener := range []string{"-Dquarkus.http", "-Dquarkus.management"} {
		host, port, _ := strings.Cut(addresses[i], ":")
		arguments = append(arguments, listener+".host="+host, listener+".port="+port)
	}
	const store = "service.s3.default-options."
	for _, setting := range []string{"default-warehouse=lake", "warehouses.lake.location=s3://" + s3.Bucket + "/nessie",
		store + "endpoint=" + s3.Endpoint, store + "region=us-east-1", store + "path-style-access=true",
		store + "request-signing-enabled=false", // Iceberg 1.12 signs at a path that this Nessie lacks
		store + "auth-type=STATIC", store + "access-key=urn:nessie-secret:quarkus:keys"} {
		arguments = append(arguments, "-Dnessie.catalog."+setting)
	}
	// The server exports no traces, and asks no metadata server.
	peer := newLinePeer(t, tools+"/bin/java", append(arguments, "-Dkeys.name="+s3.AccessKey,
		"-Dkeys.secret="+s3.SecretKey, "-Dquarkus.otel.sdk.disabled=true", "-Dquarkus.google.cloud.project-id=test",
		"-Dquarkus.google.cloud.enable-metadata-server=false", "-jar", tools+"/nessie.jar")...)
	peer.command.Env = append(peer.command.Env, "NO_GCE_CHECK=true")
	peer.command.Dir = dir
	peer.command.Stdout = peer.command.Stderr
	must(t, peer.command.Start())
	uri, client := "http://"+addresses[0]+"/iceberg/main", http.Client{Timeout: time.Minute}
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		response, err := client.Get(uri + "/v1/config")
		if err == nil {
			response.Body.Close()
			break
		}
		if time.Since(began) > 2*time.Minute {
			log, _ := os.ReadFile(peer.log)
			t.Fatalf("Nessie does not start: %v\n%s", err, log)
		}
	}
	settings = []string{"iceberg.catalog.type=rest", "iceberg.catalog.uri=" + uri}
	for name, value := range (&Iceberg{Warehouse: "lake", s3: s3}).properties() {
		settings = append(settings, "iceberg.catalog."+name+"="+value)
	}
	return settings
}
