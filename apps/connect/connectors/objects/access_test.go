//go:build integration

package objects

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestRoleProxyEncryptionAndTags(t *testing.T) {
	b := newBench(t)
	s3 := servers.StartS3WithKMS(t, "lake")
	var seen sync.Map
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(s3.Client.EndpointURL()) }}
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		body, _ := io.ReadAll(in.Body)
		in.Body = io.NopCloser(bytes.NewReader(body))
		seen.Store(in.Method, fmt.Sprint(in.Header, string(body)))
		switch {
		case in.Header.Get("Proxy-Authorization") != "Basic dTpw":
			out.WriteHeader(http.StatusProxyAuthRequired)
		case strings.Contains(in.Header.Get("X-Amz-Tagging"), "denied"):
			out.WriteHeader(http.StatusForbidden)
		default:
			forward.ServeHTTP(out, in)
		}
	}))
	defer proxy.Close()
	with := func(further ...string) []string {
		return slices.Concat(s3.Settings(), []string{"s3.proxy.url=" + proxy.URL, "s3.proxy.user=u", "s3.proxy.password=p", "flush.size=2",
			store.RolePrefix + "role.arn=arn:aws:iam::123456789012:role/lake", store.RolePrefix + "role.external.id=ours",
			store.RolePrefix + "endpoint=" + s3.Endpoint, "s3.ssea.name=aws:kms", "s3.sse.kms.key.id=lake", "s3.acl.canned=private",
			"s3.object.tagging=true"}, further)
	}
	b.run(jsonRecords("0", "null", "2"), with("s3.object.tagging.key.value.pairs=team:data")...)
	for method, wants := range map[string][]string{"POST": {"ExternalId=ours", "role%2Flake"}, "PUT": {"X-Amz-Security-Token", "X-Amz-Acl:[private]"}} {
		for _, want := range wants {
			if request, _ := seen.Load(method); !strings.Contains(fmt.Sprint(request), want) {
				t.Errorf("%v lacks %s", request, want)
			}
		}
	}
	const key = "/orders/partition=0/orders+0+0000000000.json"
	tags, err := s3.Client.GetObjectTagging(t.Context(), s3.Bucket, "topics"+key, minio.GetObjectTaggingOptions{})
	must(t, err)
	equal(t, tags.ToMap(), "map[endOffset:2 recordCount:2 startOffset:0 team:data]")

	const denied = "s3.object.tagging.key.value.pairs=denied:yes"
	b.run(jsonRecords("0"), with(denied, "topics.dir=untagged")...)
	info, err := s3.Client.StatObject(t.Context(), s3.Bucket, "untagged"+key, minio.StatObjectOptions{})
	must(t, err)
	equal(t, info.Metadata.Get("X-Amz-Server-Side-Encryption"), "aws:kms")
	err = b.open(with(denied, "s3.object.behavior.on.tagging.error=fail")...).Put(t.Context(), jsonRecords("0", "1"))
	equal(t, strings.Contains(fmt.Sprint(err), "s3:PutObjectTagging"), true)

	task := b.task(Sink(), with("aws.secret.access.key=wrong")...)
	if err := Sink().Check(t.Context(), &task); !strings.Contains(fmt.Sprint(err), "role.arn: the role cannot be assumed") {
		t.Error(err)
	}
}

// TestProtectionsWorkOrAreRefused opens stores, which makes no connection.
func TestProtectionsWorkOrAreRefused(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "worker")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1")
	b := &bench{t: t, dir: t.TempDir()}
	const bucket, role = "store.url=http://127.0.0.1:1 s3.bucket.name=bucket ", store.RolePrefix + "role.arn=a " + store.RolePrefix
	for settings, want := range map[string]string{
		bucket + role + "endpoint=http://127.0.0.1:1":                              "<nil>",
		bucket + role + "endpoint=http://127.0.0.1:2":                              "go only to Amazon",
		bucket + role + "endpoint=http://127.0.0.1:1 store.url=http://127.0.0.1:2": "go only to Amazon",
		bucket + "s3.proxy.url=http://127.0.0.1:2":                                 "go only to Amazon",
		bucket + "s3.sse.customer.key=a":                                           "https://",
		"s3.ssea.name=AES256":                                                      "needs a bucket",
	} {
		task := b.task(Sink(), strings.Fields(settings)...)
		if _, err := store.Open(&task); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", settings, err)
		}
	}
}
