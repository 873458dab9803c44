package servers

import (
	"context"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// minioPackage has a fixed version, in which the switches against updates and call-home work.
const minioPackage = "minio-server-2025.01.20.14.49.07"

// S3 is a MinIO or Garage server with one bucket, in the region us-east-1.
type S3 struct {
	// Endpoint is http://127.0.0.1:PORT.
	Endpoint             string
	Bucket               string
	AccessKey, SecretKey string
	// Client has the keys.
	Client *minio.Client

	t            *testing.T
	program, dir string
	process      *exec.Cmd
	arguments    []string
	variables    []string
	// prepare runs once after the first start; nil: nothing does.
	prepare func()
}

// StartS3 starts MinIO with an empty bucket. It ends with the test.
func StartS3(t *testing.T) *S3 {
	t.Helper()
	return startMinIO(t)
}

// StartS3WithKMS starts MinIO with a KMS that has one key.
func StartS3WithKMS(t *testing.T, keyName string) *S3 {
	t.Helper()
	return startMinIO(t, "MINIO_KMS_SECRET_KEY="+keyName+":"+base64.StdEncoding.EncodeToString(make([]byte, 32)))
}

func startMinIO(t *testing.T, variables ...string) *S3 {
	t.Helper()
	s := newS3(t, minioPackage+"/bin/minio", "test-access", "test-secret")
	s.variables = variables
	s.arguments = []string{"server", "--quiet", "--address", s.Client.EndpointURL().Host, filepath.Join(s.dir, "data")}
	s.Start()
	// MinIO serves buckets before its STS knows any user.
	wait.NoError(t, time.Minute, func() error {
		_, err := s.assumeRole()
		return err
	})
	return s
}

// assumeRole returns temporary keys from MinIO's STS.
func (s *S3) assumeRole() (credentials.Value, error) {
	options := credentials.STSAssumeRoleOptions{AccessKey: s.AccessKey, SecretKey: s.SecretKey, Location: "us-east-1"}
	return credentials.New(&credentials.STSAssumeRole{STSEndpoint: s.Endpoint, Options: options}).GetWithContext(nil)
}

func newS3(t *testing.T, program, accessKey, secretKey string) *S3 {
	t.Helper()
	s := &S3{Bucket: "troupe", AccessKey: accessKey, SecretKey: secretKey, t: t, program: installed(t, "troupe-peers/"+program)}
	addresses, err := freeport.Find(1)
	must(t, err)
	s.Endpoint = "http://" + addresses[0]
	s.dir = t.TempDir()
	s.Client, err = minio.New(addresses[0],
		&minio.Options{Creds: credentials.NewStaticV4(s.AccessKey, s.SecretKey, ""), Region: "us-east-1", MaxRetries: 1})
	must(t, err)
	t.Cleanup(s.Kill)
	return s
}

// Variables returns those with which a node or a command reaches the server, as NAME=VALUE.
func (s *S3) Variables() []string {
	return []string{"AWS_ENDPOINT_URL=" + s.Endpoint, "AWS_ENDPOINT_URL_S3=" + s.Endpoint, "AWS_REGION=us-east-1",
		"AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey, "AWS_SESSION_TOKEN="}
}

// Settings returns those with which a connector reaches the bucket, as NAME=VALUE.
func (s *S3) Settings() []string {
	return []string{"store.url=" + s.Endpoint, "s3.bucket.name=" + s.Bucket, "aws.access.key.id=" + s.AccessKey,
		"aws.secret.access.key=" + s.SecretKey}
}

// Start starts the server again, and waits until it has the bucket.
func (s *S3) Start() {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.dir, "log"))
	must(s.t, err)
	defer log.Close()
	c := exec.Command(s.program, s.arguments...)
	// The server finds no keys and no proxy of the user.
	c.Env = []string{"HOME=" + s.dir, "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off", "MINIO_SITE_REGION=us-east-1",
		"MINIO_ROOT_USER=" + s.AccessKey, "MINIO_ROOT_PASSWORD=" + s.SecretKey}
	c.Env = append(c.Env, s.variables...)
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	c.Stdout = log
	c.Stderr = log
	must(s.t, c.Start())
	s.process = c
	if s.prepare != nil {
		s.prepare()
		s.prepare = nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for {
		err := s.Client.MakeBucket(ctx, s.Bucket, minio.MakeBucketOptions{})
		if err == nil || minio.ToErrorResponse(err).Code == minio.BucketAlreadyOwnedByYou {
			return
		}
		if ctx.Err() != nil {
			output, _ := os.ReadFile(log.Name())
			s.t.Fatalf("%s does not start: %v\n%s", s.program, err, output)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// Kill ends the server with SIGKILL, unless it is down.
func (s *S3) Kill() {
	if s.process != nil {
		_ = s.process.Process.Kill() // it may have ended
		_ = s.process.Wait()         // the error is the signal
		s.process = nil
	}
}
