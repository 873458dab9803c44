package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/transport/freeport"
)

const (
	bucket = "troupe"
	region = "us-east-1"
	// The keys protect nothing.
	accessKey, secretKey = "bench-access", "bench-secret"
)

// store is MinIO, with a proxy that counts and delays requests.
type store struct {
	process  *exec.Cmd
	client   *minio.Client
	proxy    *httptest.Server
	requests atomic.Int64
	delay    atomic.Int64 // a time.Duration
}

func (b *bench) startStore() error {
	addresses, err := freeport.Find(1)
	if err != nil {
		return err
	}
	s := &store{process: exec.Command(b.minioBinary, "server", "--quiet", "--address", addresses[0], b.path("store"))}
	s.client, err = minio.New(addresses[0], &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, ""), Region: region, MaxRetries: 1})
	if err != nil {
		return err
	}
	s.process.Env = []string{"HOME=" + b.directory, "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off",
		"MINIO_ROOT_USER=" + accessKey, "MINIO_ROOT_PASSWORD=" + secretKey}
	if err := s.process.Start(); err != nil {
		return fmt.Errorf("%w: run .ci/connect-tools, or name MinIO with -minio", err)
	}
	forward := httputil.NewSingleHostReverseProxy(s.client.EndpointURL())
	forward.Transport = &http.Transport{MaxIdleConnsPerHost: 2 * distantReaders}
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	s.proxy = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		time.Sleep(time.Duration(s.delay.Load()))
		forward.ServeHTTP(w, r)
	}))
	b.store = s
	began := time.Now()
	return b.await(func() (bool, error) {
		err := s.client.MakeBucket(b.ctx, bucket, minio.MakeBucketOptions{})
		if err != nil && time.Since(began) < time.Minute {
			return false, nil
		}
		return true, err
	})
}

func (s *store) close() {
	_ = s.process.Process.Kill() // it may have ended
	_ = s.process.Wait()         // the error is the signal
	s.proxy.Close()
}
