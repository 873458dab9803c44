package store

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestWritesAndReadsCarryTheCustomerKey(t *testing.T) {
	key := base64.StdEncoding.EncodeToString(make([]byte, 32))
	server := httptest.NewTLSServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		if in.Header.Get("X-Amz-Server-Side-Encryption-Customer-Key") != key {
			t.Errorf("%s lacks the key", in.Method)
		}
		out.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		out.Header().Set("ETag", `"1"`)
		fmt.Fprint(out, "a")
	}))
	defer server.Close()
	config, configErr := connect.NewConfig(Settings(), map[string]string{"store.url": server.URL, "s3.bucket.name": "lake", "s3.region": "here",
		"aws.access.key.id": "id", "aws.secret.access.key": "secret", "s3.sse.customer.key": key})
	s, err := Open(&connect.Task{Config: config})
	if err := errors.Join(configErr, err); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.(*bucket).transport.TLSClientConfig = server.Client().Transport.(*http.Transport).TLSClientConfig
	o, err := s.Stat(t.Context(), "k")
	data := []byte("a")
	err = errors.Join(err, s.Create(t.Context(), "k", "w", data, nil), s.Replace(t.Context(), "k", data), s.ReadAt(t.Context(), o, data, 0))
	if err != nil {
		t.Error(err)
	}
}
