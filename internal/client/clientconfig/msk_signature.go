package clientconfig

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// presign returns the query of an IAM login, with Signature Version 4. The signer of franz-go
// cannot be given a region.
func presign(keys AWSKeys, host, region string) url.Values {
	const algorithm = "AWS4-HMAC-SHA256"
	now := time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/" + region + "/kafka-cluster/aws4_request"
	query := url.Values{"Action": {"kafka-cluster:Connect"}, "X-Amz-Algorithm": {algorithm}, "X-Amz-Date": {now},
		"X-Amz-Credential": {keys.ID + "/" + scope}, "X-Amz-Expires": {"900"}, "X-Amz-SignedHeaders": {"host"}}
	if keys.Token != "" {
		query.Set("X-Amz-Security-Token", keys.Token)
	}
	request := fmt.Appendf(nil, "GET\n/\n%s\nhost:%s\n\nhost\n%x",
		strings.ReplaceAll(query.Encode(), "+", "%20"), host, sha256.Sum256(nil))
	signed := fmt.Sprintf("%s\n%s\n%s\n%x", algorithm, now, scope, sha256.Sum256(request))
	sum := []byte("AWS4" + keys.Secret)
	for _, part := range append(strings.Split(scope, "/"), signed) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	query.Set("X-Amz-Signature", hex.EncodeToString(sum))
	query.Set("User-Agent", "troupe")
	return query
}

// iamMessage returns that of AWS_MSK_IAM.
func iamMessage(keys AWSKeys, host, region string) []byte {
	fields := map[string]string{"version": "2020_10_22", "host": host}
	for name, values := range presign(keys, host, region) {
		fields[strings.ToLower(name)] = values[0]
	}
	message, _ := json.Marshal(fields) // texts only
	return message
}

// iamToken returns that of OAUTHBEARER.
func iamToken(keys AWSKeys, region string) string {
	host := "kafka." + region + ".amazonaws.com"
	return base64.RawURLEncoding.EncodeToString([]byte("https://" + host + "/?" + presign(keys, host, region).Encode()))
}

// iamSession awaits the broker's confirmation of AWS_MSK_IAM.
type iamSession struct{}

func (iamSession) Challenge(confirmation []byte) (done bool, answer []byte, err error) {
	if len(confirmation) == 0 {
		return false, nil, errors.New("the broker has not confirmed the IAM login")
	}
	return true, nil, nil
}
