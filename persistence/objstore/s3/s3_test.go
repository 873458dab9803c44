//go:build integration

package s3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/tests/servers"
)

const staticKeys = "AWS_ACCESS_KEY_ID=from-variables AWS_SECRET_ACCESS_KEY=hush "

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// home returns a directory with files, which are given as names and contents.
func home(t *testing.T, files ...string) string {
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		name := filepath.Join(dir, files[i])
		must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(files[i+1]), 0o600)))
	}
	return dir
}

// options see only the variables in a text of NAME=VALUE words.
func options(variables string) Options {
	values := map[string]string{}
	for v := range strings.FieldsSeq(variables) {
		name, value, _ := strings.Cut(v, "=")
		values[name] = value
	}
	return Options{Getenv: func(name string) string { return values[name] }}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(q *http.Request) (*http.Response, error) { return f(q) }

// openOffline returns a bucket that has no network: a handler answers for S3 and all sources of
// keys, whatever their hosts are.
func openOffline(t *testing.T, bucket string, e Encryption, variables string, handler http.HandlerFunc) (*Bucket, error) {
	b, err := Open(bucket, "", e, options(variables))
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { b.Close() })
	b.transport.Proxy = nil
	b.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("this test has no network")
	}
	// Otherwise HTTP/2 registers https.
	b.transport.TLSNextProto = map[string]func(string, *tls.Conn) http.RoundTripper{}
	for _, scheme := range []string{"http", "https"} {
		b.transport.RegisterProtocol(scheme, roundTripper(func(q *http.Request) (*http.Response, error) {
			w := httptest.NewRecorder()
			w.Header().Set("ETag", `"no MD5"`)
			handler(w, q)
			response := w.Result()
			response.Request = q
			return response, nil
		}))
	}
	return b, nil
}

// signature returns the access key and the region of a request.
func signature(q *http.Request) (key, region string) {
	_, scope, _ := strings.Cut(q.Header.Get("Authorization"), "Credential=")
	parts := append(strings.Split(scope, "/"), "", "")
	return parts[0], parts[2]
}

func TestEndpointsAreUsedAsTyped(t *testing.T) {
	t.Parallel()
	const private = "bucket.vpce-0a1b-2c3d.s3.eu-west-1.vpce.amazonaws.com"
	for given, want := range map[string]string{
		"AWS_REGION=eu-west-1":                                                 "shop.s3.eu-west-1.amazonaws.com/a eu-west-1",
		"AWS_REGION=xx-new-9":                                                  "shop.s3.xx-new-9.amazonaws.com/a xx-new-9",
		"AWS_REGION=cn-north-1":                                                "shop.s3.cn-north-1.amazonaws.com.cn/a cn-north-1",
		"AWS_REGION=us-east-2 AWS_USE_FIPS_ENDPOINT=true":                      "shop.s3-fips.us-east-2.amazonaws.com/a us-east-2",
		"AWS_REGION=us-east-2 AWS_USE_DUALSTACK_ENDPOINT=true":                 "shop.s3.dualstack.us-east-2.amazonaws.com/a us-east-2",
		"AWS_ENDPOINT_URL=https://s3.amazonaws.com":                            "shop.s3.eu-north-1.amazonaws.com/a eu-north-1",
		"AWS_ENDPOINT_URL=https://s3.eu-west-1.amazonaws.com":                  "shop.s3.eu-west-1.amazonaws.com/a eu-west-1",
		"AWS_ENDPOINT_URL=https://s3.xx-new-9.amazonaws.com:443":               "shop.s3.xx-new-9.amazonaws.com/a xx-new-9",
		"AWS_ENDPOINT_URL=https://s3-eu-west-1.amazonaws.com":                  "shop.s3-eu-west-1.amazonaws.com/a eu-west-1",
		"AWS_ENDPOINT_URL=https://s3.dualstack.eu-west-1.amazonaws.com":        "shop.s3.dualstack.eu-west-1.amazonaws.com/a eu-west-1",
		"AWS_ENDPOINT_URL=https://s3-fips.us-gov-west-1.amazonaws.com":         "shop.s3-fips.us-gov-west-1.amazonaws.com/a us-gov-west-1",
		"AWS_ENDPOINT_URL=https://" + private:                                  "shop." + private + "/a eu-west-1",
		"AWS_ENDPOINT_URL=https://store.example:9000 AWS_DEFAULT_REGION=local": "store.example:9000/shop/a local",
	} {
		var got string
		b, err := openOffline(t, "shop", Encryption{}, staticKeys+given, func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Query().Has("location") {
				io.WriteString(w, "<LocationConstraint>eu-north-1</LocationConstraint>")
			}
			_, region := signature(q)
			got = q.Host + q.URL.Path + " " + region
			if q.Host != q.URL.Host {
				t.Errorf("a request for %s goes to %s", q.Host, q.URL.Host)
			}
		})
		must(t, err)
		if err := b.Put("a", nil); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", given, got, err, want)
		}
	}
}

func TestBusyServersDifferFromRefusingOnes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status              int
		code, message, want string
		isPermanent         bool
	}{
		{503, "SlowDown", "", "SlowDown", false}, {429, "429 Too Many Requests", "", "429", false}, {500, "InternalError", "", "500", false},
		{502, "502 Bad Gateway", "<html>", "502", false}, {400, "RequestTimeout", "", "RequestTimeout", false},
		{400, "KMS.ThrottlingException", "", "Throttling", false}, {409, "OperationAborted", "", "409", false},
		{403, "InvalidObjectState", "", "archived", true}, {403, "AccessDenied", "", "s3:GetObject", true},
		{403, "AccessDenied", "not authorized to perform: kms:Decrypt", "check the KMS key", true},
		{400, "KMS.DisabledException", "", "check the KMS key", true}, {400, "ExpiredToken", "", "renew or unset", true},
		{301, "PermanentRedirect", "", "correct the region", true}, {403, "RequestTimeTooSkewed", "", "clocks", true},
		{403, "AllAccessDisabled", "", "AllAccessDisabled", true}, {401, "401 Unauthorized", "", "401", true},
		{507, "XMinioStorageFull", "", "XMinioStorageFull", true},
	} {
		err := explainResponse(minio.ErrorResponse{StatusCode: c.status, Code: c.code, Message: c.message}, place{source: variablesSource})
		if objstore.IsPermanent(err) != c.isPermanent || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v gives %v", c, err)
		}
	}
	b, err := openOffline(t, "shop", Encryption{}, staticKeys+"AWS_REGION=us-east-1", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "10")
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		io.WriteString(w, "half")
	})
	must(t, err)
	if err := b.ReadAt("a", make([]byte, 10), 0); !objstore.IsFailure(err) || objstore.IsPermanent(err) {
		t.Errorf("a body that breaks off gives %v", err)
	}
}

func TestMD5FollowsAnyRefusalOfTheFirstUpload(t *testing.T) {
	t.Parallel()
	// Two uploads are sent. C is a request with a CRC-32C, and M one with an MD5.
	for _, c := range []struct {
		status                   int
		code, accepted, sent, is string
	}{
		{403, "SignatureDoesNotMatch", "CM CMM", "CMM", "<nil>"}, {400, "ExcessHeaderValues", "CM CMM", "CMM", "<nil>"},
		{400, "BadDigest", "CM CMM", "CMM", "<nil>"}, {403, "SignatureDoesNotMatch", "", "CMCM", "the secret key"},
		{403, "AccessDenied", "C", "CC", "denies access"}, {409, "OperationAborted", "CC", "CC", "409"},
	} {
		sent := ""
		serve := func(w http.ResponseWriter, q *http.Request) {
			sent += map[bool]string{true: "C", false: "M"}[q.Header.Get("Content-Md5") == ""]
			body, _ := io.ReadAll(q.Body)
			if string(body) != "x" || !slices.Contains(strings.Fields(c.accepted), sent) {
				w.WriteHeader(c.status)
				fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", c.code)
			}
		}
		b, err := openOffline(t, "shop", Encryption{}, staticKeys+"AWS_REGION=us-east-1", serve)
		must(t, err)
		err = errors.Join(b.Put("a", []byte("x")), b.Put("b", []byte("x")))
		if sent != c.sent || !strings.Contains(fmt.Sprint(err), c.is) {
			t.Errorf("%+v: %v after %s", c, err, sent)
		}
	}
}

func TestEachUploadAsksForEncryption(t *testing.T) {
	t.Parallel()
	e, err := ParseEncryption("sse-kms-key-id=1234&sse-bucket-key=true")
	must(t, err)
	for used, want := range map[string]string{"arn:aws:kms:r:1:key/1234": "<nil>", "arn:aws:kms:r:1:key/9": "instead of", "": "does not confirm"} {
		var methods []string
		b, err := openOffline(t, "shop", e, staticKeys+"AWS_REGION=us-east-1", func(w http.ResponseWriter, q *http.Request) {
			methods = append(methods, q.Method)
			asked := q.Header.Get(methodHeader) + " " + q.Header.Get(keyHeader) + " " + q.Header.Get(bucketKeyHeader)
			switch {
			case (asked == "aws:kms 1234 true") != (q.Method == http.MethodPut):
				t.Errorf("%s asks for %q", q.Method, asked)
			case q.Method == http.MethodDelete:
				w.WriteHeader(http.StatusNoContent)
			case q.Header.Get("Content-Md5") == "":
				w.WriteHeader(http.StatusNotImplemented)
			case used != "":
				w.Header().Set(methodHeader, methodKMS)
				w.Header().Set(keyHeader, used)
			}
		})
		must(t, err)
		err = b.Put("a", []byte("x"))
		if !strings.Contains(fmt.Sprint(err), want) || (methods[len(methods)-1] == http.MethodDelete) != (err != nil) {
			t.Errorf("a server that uses the key %q gives %v after %q", used, err, methods)
		}
	}
}

// MinIO checks the signatures of requests that are sent elsewhere, or for another region.
func TestEncryptionRolesAndRoutesWithMinIO(t *testing.T) {
	t.Parallel()
	server := servers.StartS3WithKMS(t, "tiers")
	dir := home(t, ".aws/config", fmt.Sprintf(`[default]
region = eu-west-1
endpoint_url = %s
aws_access_key_id = %s
aws_secret_access_key = %s
s3 =
  addressing_style = path
[profile role]
region = us-east-1
endpoint_url = %[1]s
role_arn = arn:minio:iam:::role/backup
source_profile = default
`, server.Endpoint, server.AccessKey, server.SecretKey))
	for i, c := range []struct{ query, variables, want string }{
		{"sse=aws:kms&sse-kms-key-id=tiers", "", methodKMS}, {"sse=AES256", "AWS_PROFILE=role", methodS3},
		{"", "AWS_ENDPOINT_URL=http://s3-us-east-1.amazonaws.com", ""}, {"sse-kms-key-id=unknown", "", "refused"},
	} {
		e, err := ParseEncryption(c.query)
		must(t, err)
		b, err := Open(server.Bucket, fmt.Sprint(i), e, options("HOME="+dir+" "+c.variables))
		must(t, err)
		defer b.Close()
		b.transport.Proxy = nil
		b.transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server.Client.EndpointURL().Host)
		}
		err = b.Put("a", []byte("records"))
		if c.want == "refused" && objstore.IsMisconfigured(err) {
			continue
		}
		into, size := make([]byte, 4), int64(0)
		must(t, errors.Join(err, b.ReadAt("a", into, 3), b.List("", func(o logview.Object) error {
			size = o.Size
			return nil
		})))
		info, err := server.Client.StatObject(t.Context(), server.Bucket, fmt.Sprint(i, "/a"), minio.StatObjectOptions{})
		if err != nil || info.Metadata.Get(methodHeader) != c.want || string(into) != "ords" || size != 7 {
			t.Errorf("%+v stores %q of %d bytes with %v, %v", c, into, size, info.Metadata, err)
		}
	}
}

func TestAStoreMayConfirmADeletionWithABare200(t *testing.T) {
	t.Parallel()
	serve := func(w http.ResponseWriter, q *http.Request) {
		if q.Method != http.MethodDelete {
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		}
	}
	b, err := openOffline(t, "shop", Encryption{}, staticKeys+"AWS_REGION=us-east-1", serve)
	must(t, err)
	must(t, b.Delete("a"))
}
