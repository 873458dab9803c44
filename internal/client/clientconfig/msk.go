package clientconfig

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"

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
	region := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	if parts := mskHost.FindStringSubmatch(hostOf(address)); parts != nil {
		region = parts[1]
	}
	if region == "" {
		return nil, nil, secretError{fmt.Errorf("%s names no region for the IAM login: set AWS_REGION", address)}
	}
	id := m.identity
	id.Region = cmp.Or(id.Region, region)
	keys, err := m.keys.get(ctx, id)
	if err != nil {
		return nil, nil, secretError{fmt.Errorf("the IAM login: %w", err)}
	}
	signer := aws.Auth{AccessKey: keys.ID, SecretKey: keys.Secret, SessionToken: keys.Token, UserAgent: "troupe"}.
		AsManagedStreamingIAMMechanism()
	if m.name == iamMechanism {
		return signer.Authenticate(ctx, address)
	}
	token := func(ctx context.Context) (string, error) { return iamToken(ctx, signer, region) }
	return bearer{token: token}.Authenticate(ctx, address)
}

// iamToken rewrites the signer's JSON as a presigned URL. It sends nothing.
func iamToken(ctx context.Context, signer sasl.Mechanism, region string) (string, error) {
	host := "kafka." + region + ".amazonaws.com"
	_, payload, err := signer.Authenticate(ctx, host+":443")
	var signed map[string]string
	if err := cmp.Or(err, json.Unmarshal(payload, &signed)); err != nil {
		return "", err
	}
	query := url.Values{}
	for _, name := range []string{"Action", "User-Agent", "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date",
		"X-Amz-Expires", "X-Amz-Security-Token", "X-Amz-Signature", "X-Amz-SignedHeaders"} {
		if value := signed[strings.ToLower(name)]; value != "" {
			query.Set(name, value)
		}
	}
	return base64.RawURLEncoding.EncodeToString([]byte("https://" + host + "/?" + query.Encode())), nil
}
