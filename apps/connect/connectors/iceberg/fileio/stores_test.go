//go:build integration

package fileio

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

func filesWith(t *testing.T, p Properties) *Files {
	files := New(nil, Access{Properties: p}, nil)
	t.Cleanup(files.Close)
	return files
}

// vended returns files that get their credentials from vend, at first and at each renewal.
func vended(t *testing.T, p Properties, root string, vend func() Properties) *Files {
	files := filesWith(t, p)
	files.renew = func(context.Context) error {
		files.SetAccess(Access{p, []Credential{{root + "/other", nil}, {root, vend()}, {root[:2], nil}}, true})
		return nil
	}
	must(t, files.renew(t.Context()))
	return files
}

func TestFilesInS3(t *testing.T) {
	s3, ctx := servers.StartS3WithKMS(t, "tables"), t.Context()
	c, err := connect.NewConfig(Settings(), map[string]string{hadoopS3 + "endpoint": s3.Client.EndpointURL().Host,
		hadoopS3 + "connection.ssl.enabled": "false", hadoopS3 + "access.key": s3.AccessKey,
		hadoopS3 + "secret.key": s3.SecretKey, Prefix + "client.region": "us-east-1"})
	must(t, err)
	p, err := PropertiesOf(c)
	must(t, err)
	root := "s3a://" + s3.Bucket
	t.Setenv("AWS_ENDPOINT_URL_STS", "")
	checkOperations(t, filesWith(t, p), root)
	checkOperations(t, filesWith(t, p.With(Properties{assumeRole + "arn": "arn:aws:iam::1:role/tables"})), root)
	write := func(more Properties) error { return filesWith(t, p.With(more)).Write(ctx, root+"/a", []byte("a")) }

	must(t, write(Properties{"s3.sse.type": "kms", "s3.sse.key": "tables", "s3.write.tags.team": "a"}))
	must(t, filesWith(t, p.With(Properties{"s3.delete-enabled": "false"})).Delete(ctx, root+"/a"))
	link, err := s3.Client.PresignedGetObject(ctx, s3.Bucket, "a", time.Hour, nil)
	must(t, err)
	r, err := http.Get(link.String())
	must(t, err)
	r.Body.Close()
	if !strings.HasSuffix(r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"), "tables") ||
		r.Header.Get("X-Amz-Tagging-Count") != "1" {
		t.Fatal(r.Status, r.Header)
	}

	wantRefusal(t, write(Properties{s3Secret: "wrong"}), Prefix+s3Secret)
	wantRefusal(t, write(Properties{s3Key: "", s3Secret: ""}), "go only to Amazon")
	wantRefusal(t, write(Properties{s3Key: "", s3Secret: "", "s3.remote-signing-enabled": "true"}), "remote signing")
	wrong := vended(t, p, root, func() Properties { return Properties{s3Secret: "wrong"} })
	wantRefusal(t, wrong.Write(ctx, root+"/a", nil), "the catalog's credentials")

	grants := 0
	expiring := vended(t, p, root, func() Properties {
		grants++
		return Properties{s3Token + "-expires-at-ms": fmt.Sprint(time.Now().UnixMilli() + 2000)}
	})
	wait.Until(t, time.Minute, "a renewal without a refusal", func() bool {
		must(t, expiring.Write(ctx, root+"/a", nil))
		return grants > 1
	})

	busy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
	}))
	defer busy.Close()
	s3.Kill()
	for _, endpoint := range []string{s3.Endpoint, busy.URL} {
		if err := write(Properties{"s3.endpoint": endpoint}); !connect.IsUnavailable(err) {
			t.Errorf("got %v, want an outage", err)
		}
	}
}

func TestFilesInGoogleCloudStorage(t *testing.T) {
	t.Parallel()
	c := servers.StartGCS(t)
	p, root := Properties{"gcs.service.host": c.Endpoint}, "gs://"+c.Bucket
	checkOperations(t, filesWith(t, p.With(Properties{"gcs.credentials.json": c.Key})), root)
	files := vended(t, p, root, func() Properties {
		r, err := http.PostForm(c.Origin+"/token", url.Values{"refresh_token": {servers.ClientSecret}})
		must(t, err)
		defer r.Body.Close()
		var body map[string]any
		must(t, json.NewDecoder(r.Body).Decode(&body))
		return Properties{googleToken: body["access_token"].(string)}
	})
	c.Rotate()
	checkOperations(t, files, root)
}

func TestFilesInAzure(t *testing.T) {
	t.Parallel()
	c := servers.StartAzure(t)
	host := c.Account + ".dfs.core.windows.net"
	p, root := Properties{azureConnection + host: c.Endpoint}, "abfss://"+c.Bucket+"@"+host
	checkOperations(t, filesWith(t, p.With(Properties{azureAccount: c.Account, azureKey: c.Key})), root)
	checkOperations(t, filesWith(t, Properties{azureConnection + c.Account: c.ConnectionString()}),
		"wasbs://"+c.Bucket+"@"+c.Account+".blob.core.windows.net")
	next := c.LimitedSAS("rwdlc", "2001-01-01T00:00:00Z")
	files := vended(t, p, root, func() Properties { return Properties{azureSAS + host: next} })
	next = c.SAS()
	checkOperations(t, files, root)
	_, err := openClient(nil, bucket{azure, c.Bucket, c.Account + ".dfs.invalid"}, Properties{azureKey: c.Key})
	wantRefusal(t, err, "outside Azure")
}
