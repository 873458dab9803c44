//go:build integration

package mirror

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// hostedKafka stands before a node, and makes it look like a service with its own logins and fewer
// APIs. It has no cluster ID.
type hostedKafka struct {
	// highest lowers the versions of APIs; -1 hides one.
	highest map[kmsg.Key]int16
	// accepts checks the message of a login; nil: there are no logins.
	accepts func(mechanism, message string) bool
	port    int32
}

func (h *hostedKafka) before(r *region) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	r.t.Cleanup(func() { listener.Close() })
	h.port = int32(listener.Addr().(*net.TCPAddr).Port)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go h.serve(client, r.Node(1).Addr)
		}
	}()
	return listener.Addr().String()
}

// nextFrame returns nil at the end of a connection.
func nextFrame(from io.Reader) []byte {
	var size uint32
	if binary.Read(from, binary.BigEndian, &size) != nil {
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(from, frame); err != nil {
		return nil
	}
	return frame
}

func sendFrame(to io.Writer, frame []byte) {
	// After an error, the next read fails too.
	_, _ = to.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
}

func (h *hostedKafka) serve(client net.Conn, address string) {
	defer client.Close()
	node, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer node.Close()
	mechanism, isKnown := "", h.accepts == nil
	for frame := nextFrame(client); frame != nil; frame = nextFrame(client) {
		q := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		q.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		header, body := slices.Clone(frame[4:8]), frame[10+max(int16(binary.BigEndian.Uint16(frame[8:])), 0):]
		isFirst := q.Key() == kmsg.ApiVersions.Int16()
		if q.IsFlexible() && !isFirst {
			header, body = append(header, 0), body[1:]
		}
		response := q.ResponseKind()
		switch q := q.(type) {
		case *kmsg.SASLHandshakeRequest:
			_ = q.ReadFrom(body) // the login fails
			mechanism = q.Mechanism
		case *kmsg.SASLAuthenticateRequest:
			r := response.(*kmsg.SASLAuthenticateResponse)
			isKnown = q.ReadFrom(body) == nil && h.accepts(mechanism, string(q.SASLAuthBytes))
			if !isKnown {
				r.ErrorCode = kerr.SaslAuthenticationFailed.Code
			} else if mechanism == "AWS_MSK_IAM" {
				r.SASLAuthBytes = []byte(`{"version":"2020_10_22","request-id":"1"}`)
			}
		default:
			if !isKnown && !isFirst {
				return
			}
			sendFrame(node, frame)
			answer := nextFrame(node)
			if len(answer) < len(header)+2 {
				return
			}
			if isFirst && answer[5] != 0 { // the refusal of a version
				response.SetVersion(0)
			}
			if response.ReadFrom(answer[len(header):]) != nil {
				return
			}
			h.rewrite(response)
		}
		sendFrame(client, response.AppendTo(header))
	}
}

func (h *hostedKafka) rewrite(response kmsg.Response) {
	switch r := response.(type) {
	case *kmsg.ApiVersionsResponse:
		for i, api := range r.ApiKeys {
			if highest, isLower := h.highest[kmsg.Key(api.ApiKey)]; isLower {
				r.ApiKeys[i].MaxVersion = highest
			}
		}
		r.ApiKeys = slices.DeleteFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.MaxVersion < 0 || k.ApiKey == kmsg.DescribeCluster.Int16()
		})
	case *kmsg.MetadataResponse:
		r.ClusterID = nil
		for i := range r.Brokers {
			r.Brokers[i].Port = h.port
		}
	case *kmsg.FindCoordinatorResponse:
		r.Port = h.port
		for i := range r.Coordinators {
			r.Coordinators[i].Port = h.port
		}
	}
}

// signatureV4 follows Amazon's description, and shares no code with the signers. The secret of each
// access key is its name after "secret-".
func signatureV4(credential, date, canonicalRequest string) string {
	id, scope, _ := strings.Cut(credential, "/")
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, scope, sha256.Sum256([]byte(canonicalRequest)))
	key := []byte("AWS4secret-" + id)
	for _, part := range append(strings.Split(scope, "/"), signed) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("%x", key)
}

// iamSigner returns the access key that has signed an IAM login, or nothing. Each key needs the
// session token "to+ken/=" with its name.
func iamSigner(mechanism, message string) string {
	host, query := "127.0.0.1", url.Values{}
	if mechanism == "OAUTHBEARER" {
		host = "kafka.eu-west-1.amazonaws.com"
		_, token, _ := strings.Cut(strings.TrimRight(message, "\x01"), "auth=Bearer ")
		decoded, _ := base64.RawURLEncoding.DecodeString(token)
		query, _ = url.ParseQuery(strings.TrimPrefix(string(decoded), "https://"+host+"/?"))
	} else {
		var fields map[string]string
		if json.Unmarshal([]byte(message), &fields) != nil || fields["version"]+fields["host"] != "2020_10_22"+host {
			return ""
		}
		for name, value := range fields {
			query.Set(strings.Replace(http.CanonicalHeaderKey(name), "headers", "Headers", 1), value)
		}
	}
	signature, credential, date := query.Get("X-Amz-Signature"), query.Get("X-Amz-Credential"), query.Get("X-Amz-Date")
	for _, unsigned := range []string{"X-Amz-Signature", "User-Agent", "Version", "Host"} {
		query.Del(unsigned)
	}
	request := fmt.Sprintf("GET\n/\n%s\nhost:%s\n\nhost\n%x", query.Encode(), host, sha256.Sum256(nil))
	id, _, _ := strings.Cut(credential, "/")
	if signature != signatureV4(credential, date, request) || query.Get("Action") != "kafka-cluster:Connect" ||
		!strings.HasSuffix(credential, "/eu-west-1/kafka-cluster/aws4_request") ||
		query.Get("X-Amz-Security-Token") != "to+ken/="+id {
		return ""
	}
	return id
}

// newSTS gives the access key SIGNER-SESSION-EXTERNALID for each signed AssumeRole.
func newSTS(t *testing.T) string {
	authorization := regexp.MustCompile(`Credential=((\w+)/\S+/sts/\w+), ?SignedHeaders=(\S+), ?Signature=(\w+)`)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		form, _ := url.ParseQuery(string(body))
		parts := append(authorization.FindStringSubmatch(r.Header.Get("Authorization")), make([]string, 5)...)
		r.Header.Set("Host", r.Host)
		request := "POST\n/\n\n"
		for name := range strings.SplitSeq(parts[3], ";") {
			request += name + ":" + r.Header.Get(name) + "\n"
		}
		request += fmt.Sprintf("\n%s\n%x", parts[3], sha256.Sum256(body))
		if parts[4] != signatureV4(parts[1], r.Header.Get("X-Amz-Date"), request) || !form.Has("RoleArn") {
			http.Error(w, "SignatureDoesNotMatch", http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>%s</AccessKeyId>"+
			"<SecretAccessKey>secret-%[1]s</SecretAccessKey><SessionToken>to+ken/=%[1]s</SessionToken>"+
			"<Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>",
			parts[2]+"-"+form.Get("RoleSessionName")+"-"+form.Get("ExternalId"),
			time.Now().Add(time.Hour).Format(time.RFC3339))
	}))
	t.Cleanup(server.Close)
	return server.URL
}
