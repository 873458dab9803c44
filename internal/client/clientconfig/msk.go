package clientconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// The names of aws-msk-iam-auth. Shaded jars put a prefix before a class.
const (
	iamMechanism    = "AWS_MSK_IAM"
	iamHandler      = "software.amazon.msk.auth.iam.IAMClientCallbackHandler"
	iamTokenHandler = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
)

const regionPattern = `[a-z]{2,4}(?:-[a-z]+)+-\d+`

var (
	regionName = regexp.MustCompile(`^` + regionPattern + `$`)
	// regionalHost matches any name in a region.
	regionalHost = regexp.MustCompile(`\.(` + regionPattern + `)\.amazonaws\.com(?:\.cn)?$`)
	// regionInName finds a region in a custom name. It must not match a label such as msk-broker-1.
	regionInName = regexp.MustCompile(
		`(?:af|ap|ca|cn|eu|il|me|mx|sa|us)(?:-gov|-iso[a-z]?)?-(?:central|north|south|east|west)+-\d`)
	// mskHost matches the names of MSK's brokers. Anybody can have other hosts in amazonaws.com.
	mskHost = regexp.MustCompile(`^[a-z0-9.-]+\.kafka(?:-serverless)?\.(` + regionPattern +
		`)\.amazonaws\.com(?:\.cn)?$`)
)

func isIAMHandler(class string) bool {
	return strings.HasSuffix(class, iamHandler) || strings.HasSuffix(class, iamTokenHandler)
}

func (s settings) usesIAM() bool {
	mechanism := strings.ToUpper(s["sasl.mechanism"])
	hasHandler := isIAMHandler(s[loginHandler]) || isIAMHandler(s[clientHandler])
	return mechanism == iamMechanism || (mechanism == "OAUTHBEARER" && hasHandler)
}

// iam is either IAM login of Amazon MSK. Both send the same presigned request: AWS_MSK_IAM as JSON
// for the broker's host, and OAUTHBEARER as a URL for the region's.
type iam struct {
	name      string
	identity  AWSIdentity
	bounds    *Bounds
	encrypted bool
	keys      keyCache
}

func (s settings) iam(name string, login map[string]string, b *Bounds) (sasl.Mechanism, error) {
	id := AWSIdentity{Role: login["awsRoleArn"], Session: login["awsRoleSessionName"],
		ExternalID: login["awsRoleExternalId"], RoleKeys: AWSKeys{ID: login["awsRoleAccessKeyId"],
			Secret: login["awsRoleSecretAccessKey"], Token: login["awsRoleSessionToken"]}}
	if profile := login["awsProfileName"]; profile != "" { // it comes first in Java too
		id = AWSIdentity{Profile: profile}
	}
	id.Region = strings.Replace(login["awsStsRegion"], "aws-global", "us-east-1", 1)
	switch {
	case id.Region != "" && !regionName.MatchString(id.Region): // it becomes part of a host's name
		return nil, errors.New("awsStsRegion is not a region such as eu-west-1")
	case id.RoleKeys != AWSKeys{} && (id.Role == "" || id.RoleKeys.ID == "" || id.RoleKeys.Secret == ""):
		return nil, errors.New("keys in sasl.jaas.config need awsRoleArn, awsRoleAccessKeyId and " +
			"awsRoleSecretAccessKey together")
	}
	_, p, err := s.protocol()
	encrypted := p.tls && !strings.EqualFold(s[ssl.Verification], "false")
	return &iam{name: name, identity: id, bounds: b, encrypted: encrypted}, err
}

func (m *iam) Name() string { return m.name }

func (m *iam) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	if err := m.bounds.checkAWS(m.identity, address, m.encrypted); err != nil {
		return nil, nil, secretError{err}
	}
	region := m.region(address)
	if region == "" {
		return nil, nil, secretError{fmt.Errorf("%s names no region for the IAM login: "+
			"set AWS_REGION, or the profile's region", address)}
	}
	id := m.identity
	id.Region = cmp.Or(id.Region, region)
	keys, err := m.keys.get(ctx, id)
	if err != nil {
		return nil, nil, secretError{fmt.Errorf("the IAM login: %w", err)}
	}
	if m.name == iamMechanism {
		host, _, err := net.SplitHostPort(address)
		return iamSession{}, iamMessage(keys, host, region), err
	}
	token := func(context.Context) (string, error) { return iamToken(keys, region), nil }
	return bearer{token: token}.Authenticate(ctx, address)
}

func (m *iam) region(address string) string {
	if parts := regionalHost.FindStringSubmatch(hostOf(address)); parts != nil {
		return parts[1]
	}
	if region := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")); region != "" {
		return region
	}
	// A custom name comes last, since it can belong to a proxy in another region.
	return cmp.Or(FindAWSRegion(m.identity.Profile), regionInName.FindString(hostOf(address)))
}

// IsIAM reports whether a mechanism is either IAM login.
func IsIAM(m sasl.Mechanism) bool {
	_, is := m.(*iam)
	return is || m.Name() == iamMechanism
}
