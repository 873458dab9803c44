//go:build integration

package web

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

func confluent(settings ...string) []string {
	return append([]string{"connector.class=" + confluentClass, "reporter.result.topic.name=", "reporter.error.topic.name="}, settings...)
}

func TestBodiesOfEachClass(t *testing.T) {
	schema := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "id", Schema: connect.String("").Schema},
		{Name: "price", Schema: &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Parameters: map[string]string{"scale": "2"}}}}}
	r := &connect.Record{Topic: "t", Key: connect.String("$1"),
		Value: connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: []any{"a/b", []byte{3, 0xb6}}}}}
	for want, settings := range map[string][]string{
		`{"id":"a/b","price":9.50}`:     nil,
		"Struct{id=a/b,price=9.50}":     confluent(),
		`[{"id":"a/b","price":"A7Y="}]`: confluent("request.body.format=json"),
		`[{"id":"a/b","price":9.50}]`:   confluent("request.body.format=json", "json.decimal.format=numeric"),
		"t $1 id:a/b,price:9.50":        confluent(`regex.patterns=^Struct\{(.*)\}$~=`, "regex.replacements=${topic} ${key} $1~:"),
		`{"id":"a/b","price":"A7Y="}`:   {"connector.class=" + aivenClass},
	} {
		s, err := newSink(&connect.SinkTask{Task: newTask(t, Sink(), append(settings, "http.api.url=http://127.0.0.1:1/${id}")...)})
		must(t, err)
		next, err := s.newItem(r)
		must(t, err)
		if got := s.newRequest([]item{next}); string(got.body) != want || !strings.HasSuffix(got.url, "/a%2Fb") {
			t.Errorf("%v gives %s %s", settings, got.url, got.body)
		}
	}
}

func TestBatchesOfJavaClasses(t *testing.T) {
	r := newReceiver(t, accept)
	must(t, r.put(t, "/m?x", "a=1 a={} b=3 b", confluent("batch.max.size=9", "batch.key.pattern=${key}", "behavior.on.null.values=delete",
		"request.body.format=json", "connection.user=unused")...))
	r.expect(t, nil, `POST /m?x ["1","{}"]`, `POST /m?x ["3"]`, "DELETE /m/b?x ")

	r = newReceiver(t, func(int, string) int { return http.StatusNotFound })
	err := r.put(t, "/", "=1 =2", "connector.class="+aivenClass, "batching.enabled=true", "http.authorization.type=static",
		"http.headers.authorization=Token hidden")
	r.expect(t, nil, "POST / 1\n2\n", "POST / 1\n2\n")
	if !strings.Contains(fmt.Sprint(err), `"Token *"`) {
		t.Error(err)
	}
}

func TestStatusCodesDecideRetries(t *testing.T) {
	r := newReceiver(t, func(n int, _ string) int { return []int{404, 503, 200, 500, 200}[n] })
	must(t, r.put(t, "/", "=1 =2 =3", "retry.on.status.codes=404,502-", "behavior.on.error=log"))
	r.expect(t, nil, "POST / 1", "POST / 1", "POST / 1", "POST / 2", "POST / 3")
}

func TestReportsArriveInTheirTopics(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		if body, _ := io.ReadAll(in.Body); string(body) == "bad" {
			out.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(out, in.Header.Get("Authorization"), in.Header.Get("X-Key"))
			return
		}
		fmt.Fprint(out, `{"ok":1}`)
	}))
	t.Cleanup(server.Close)
	c := connecttest.Start(t, Sink())
	c.Broker.CreateTopic("in", 1)
	for _, value := range []string{"bad", "good"} {
		c.Broker.Write("in", &kgo.Record{Value: []byte(value), Timestamp: time.Now()})
	}
	common := []string{"connector.class=" + confluentClass, "topics=in", "value.converter=StringConverter", "http.api.url=" + server.URL + "/secret",
		"max.retries=0", "auth.type=basic", "connection.user=u", "connection.password=hidden"}
	c.Put("api", append(common, "behavior.on.error=log")...)
	c.Put("strict", append(common, "reporter.error.topic.name=errors", "report.errors.as=http_response", "headers=X-Key:private-key",
		"reporter.error.topic.value.format=string")...)
	for topic, want := range map[string]string{"api-success": `"{\"ok\":1}"`, "errors": "Basic **",
		"api-error": `"Retry time lapsed, unable to process HTTP request. HTTP Response code: 400, Reason phrase: Bad Request, Url: ` + server.URL +
			`, Response content: Basic *, Exception: null, Error message: null"`} {
		if got := c.AwaitValues(topic, 1)[0]; got != want {
			t.Errorf("%s has %s", topic, got)
		}
	}
	c.AwaitError("strict", "400 Bad Request")
	headers := fmt.Sprintf("%s", c.Broker.ReadAll("api-error")[0].Headers)
	for _, want := range []string{"{input_record_offset 0}", "{input_record_topic in}", "{status_code 400}", "{payload bad}"} {
		if !strings.Contains(headers, want) {
			t.Errorf("%s lacks %s", headers, want)
		}
	}
}

func TestNoRequestWithoutPermissionForItsReport(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request was sent") }))
	t.Cleanup(server.Close)
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{Sink()}},
		embed.Set("authorizer.class.name", "acl"), embed.Set("allow.everyone.if.no.acl.found", "true"))
	c.Broker.CreateTopic("in", 1)
	c.Broker.CreateTopic("api-success", 1)
	onlyRead := kadm.NewACLs().Topics("api-success").Allow("User:ANONYMOUS").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	if _, err := kadm.NewClient(c.Broker.NewClient()).CreateACLs(t.Context(), onlyRead); err != nil {
		t.Fatal(err)
	}
	c.Broker.Write("in", kgo.StringRecord("a"))
	c.Put("api", "connector.class="+confluentClass, "topics=in", "value.converter=StringConverter", "http.api.url="+server.URL)
	c.AwaitError("api", "api-success: the user needs")
}

func TestOAuthRenewsTokens(t *testing.T) {
	var issued atomic.Int32
	tokens := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		_, secret, _ := in.BasicAuth()
		if secret+in.PostFormValue("client_secret") != "s+cret" || in.PostFormValue("grant_type") != "client_credentials" {
			http.Error(out, secret, http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(out, `{"token":"T%d","expires_in":%s}`, issued.Add(1), in.PostFormValue("scope"))
	}))
	defer tokens.Close()
	for setting, want := range map[string]string{"oauth2.client.auth.mode=header": "T1 T2 T2", "oauth2.client.auth.mode=url": "T1 T2 T2",
		"oauth2.client.scope=0": "T1 T2 T3", "oauth2.client.secret=wrong": ""} {
		issued.Store(0)
		r := newReceiver(t, accept)
		r.Config.Handler = http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.requests = append(r.requests, strings.TrimPrefix(in.Header.Get("Authorization"), "Bearer "))
			if len(r.requests) == 1 {
				out.WriteHeader(http.StatusUnauthorized)
			}
		})
		err := r.put(t, "/", "=1 =2", "auth.type=OAUTH2", "oauth2.token.url="+tokens.URL, "oauth2.client.id=me", "oauth2.client.secret=s+cret",
			"oauth2.token.property=token", "oauth2.client.scope=3600", "max.retries=0", "behavior.on.error=ignore", setting)
		r.expect(t, nil, strings.Fields(want)...)
		if (err != nil) != (want == "") || strings.Contains(fmt.Sprint(err), "wrong") {
			t.Errorf("%s gives %v", setting, err)
		}
	}
}

// sendOne checks the settings, and sends a record.
func sendOne(t *testing.T, settings ...string) error {
	task := &connect.SinkTask{Task: newTask(t, Sink(), append(settings, "max.retries=0")...),
		Commit: func(context.Context, connect.Checkpoints) error { return nil }}
	if err := checkSink(t.Context(), &task.Task); err != nil {
		return err
	}
	s, err := newSink(task)
	must(t, err)
	defer s.Close()
	return s.Put(t.Context(), []connect.Record{{Value: connect.String("1")}})
}

func TestProxy(t *testing.T) {
	direct := newReceiver(t, accept)
	direct.Start()
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		if in.RequestURI != direct.URL+"/a" || in.Header.Get("Proxy-Authorization") != "Basic dTpw" {
			out.WriteHeader(http.StatusProxyAuthRequired)
		}
	}))
	defer proxy.Close()
	host, port, _ := net.SplitHostPort(proxy.Listener.Addr().String())
	must(t, sendOne(t, "http.api.url="+direct.URL+"/a", "http.proxy.host="+host, "http.proxy.port="+port, "http.proxy.user=u", "http.proxy.password=p"))
	direct.expect(t, nil)
}

func TestTLSSettings(t *testing.T) {
	r := newReceiver(t, accept)
	r.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS13}
	r.StartTLS()
	both, err := os.ReadFile(writeCertificate(t, r.Server))
	must(t, err)
	split := bytes.LastIndex(both, []byte("-----BEGIN"))
	certificate, otherName := string(both[:split]), "http.api.url="+strings.Replace(r.URL, "127.0.0.1", "localhost", 1)
	for changes, works := range map[string]bool{"": true, "https.ssl.protocol=TLSv1.2": false, "https.ssl.enabled.protocols=TLSv1.2": false,
		"https.ssl.truststore.certificates=": false, "https.ssl.keystore.key= https.ssl.keystore.certificate.chain=": false,
		otherName: false, otherName + " https.ssl.endpoint.identification.algorithm=": true} {
		err := sendOne(t, append([]string{"http.api.url=" + r.URL, "https.ssl.truststore.certificates=" + certificate,
			"https.ssl.keystore.certificate.chain=" + certificate, "https.ssl.keystore.key=" + string(both[split:])}, strings.Fields(changes)...)...)
		if (err == nil) != works {
			t.Errorf("%s gives %v", changes, err)
		}
	}
}

func TestNullStaysNull(t *testing.T) {
	schema := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{
		{Name: "agrees", Schema: &connect.Schema{Type: connect.TypeBoolean, Optional: true, Default: true}}}}
	row := connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: []any{nil}}}
	for _, settings := range [][]string{nil, confluent("request.body.format=json"), {"connector.class=" + aivenClass}} {
		f, err := newBodyFormat(newTask(t, Sink(), append(settings, "http.api.url=http://127.0.0.1:1")...).Config)
		must(t, err)
		if got, err := f.encode(&connect.Record{Value: row}); string(got) != `{"agrees":null}` {
			t.Errorf("%s gives %s, %v", settings, got, err)
		}
	}
}
