package servers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/freeport"
)

const garageConfig = `metadata_dir = %q
data_dir = %q
db_engine = "sqlite"
replication_factor = 1
compression_level = "none"
rpc_bind_addr = %[3]q
rpc_public_addr = %[3]q
rpc_secret = %q
[s3_api]
s3_region = "us-east-1"
api_bind_addr = %q
`

// StartGarage starts Garage, which ignores conditional writes, with an empty bucket. It ends with
// the test.
func StartGarage(t *testing.T) *S3 {
	t.Helper()
	s := newS3(t, "garage-2.2.0/bin/garage", "GK"+strings.Repeat("1a", 12), strings.Repeat("2b", 32))
	rpc, err := freeport.Find(1)
	must(t, err)
	config := filepath.Join(s.dir, "garage.toml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, garageConfig, filepath.Join(s.dir, "meta"), filepath.Join(s.dir, "data"), rpc[0],
		s.SecretKey, s.Client.EndpointURL().Host), 0o600))
	garage := func(arguments ...string) string {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
			c := exec.Command(s.program, append([]string{"-c", config}, arguments...)...)
			c.Env = []string{"HOME=" + s.dir}
			output, err := c.Output()
			if err == nil {
				return string(output)
			}
			if time.Now().After(deadline) {
				t.Fatalf("garage %v: %v", arguments, err)
			}
		}
	}
	s.arguments = []string{"-c", config, "server"}
	s.prepare = func() {
		garage("status")
		id, _, _ := strings.Cut(garage("node", "id", "-q"), "@")
		garage("layout", "assign", "-z", "local", "-c", "60G", id)
		garage("layout", "apply", "--version", "1")
		garage("key", "import", "--yes", "-n", "troupe", s.AccessKey, s.SecretKey)
		garage("key", "allow", "--create-bucket", s.AccessKey)
	}
	s.Start()
	return s
}
