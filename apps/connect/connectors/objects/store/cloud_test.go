package store

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// taskOf takes words of NAME=VALUE.
func taskOf(t *testing.T, defined []connect.Setting, settings string, directories ...string) *connect.Task {
	values := map[string]string{}
	for word := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(word, "=")
		values[name] = value
	}
	c, err := connect.NewConfig(defined, values)
	if err != nil {
		t.Fatal(err)
	}
	return &connect.Task{Config: c, Directories: directories}
}

// expect compares the error of settings. All secrets are "hush".
func expect(t *testing.T, settings string, err error, want string) {
	t.Helper()
	if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hush") {
		t.Errorf("%s: got %s, want %s", settings, got, want)
	}
}

// listen returns a server that refuses all requests, and the headers of the last one.
func listen(t *testing.T) (url string, last func() http.Header) {
	headers := make(chan http.Header, 100)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		headers <- q.Header
		w.Header().Set("X-Ms-Request-Id", "1")
		http.Error(w, `{"error":{"message":"refused"}}`, http.StatusForbidden)
	}))
	t.Cleanup(server.Close)
	return server.URL, func() (h http.Header) {
		for len(headers) > 0 {
			h = <-headers
		}
		return h
	}
}

func TestAzureSettings(t *testing.T) {
	workers, _ := listen(t)
	other, last := listen(t)
	t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "AccountName=shop;AccountKey=hush;BlobEndpoint="+workers+"/shop")
	for _, c := range [][2]string{
		{"", "<nil>"}, {"azblob.endpoint=" + workers + "/shop/", "<nil>"},
		{"azblob.endpoint=" + other, "go only to Azure"},
		{"azblob.container.name=lake store.url=" + other, "go only to Azure"},
		{"azblob.proxy.url=" + other, "do not pass through it"},
		{"azblob.connection.string=BlobEndpoint=" + other, "needs AccountName or BlobEndpoint, and AccountKey"},
		{"azblob.client.id=another", "azblob.client.secret: it is required"},
		{"azblob.account.name=shop azblob.client.secret=hush", "check azblob.tenant.id, azblob.client.id"},
		{"azblob.account.key=hush azblob.sas.token=hush", "remove one"},
		{"azblob.account.key=hush azblob.account.name=a/", "azblob.account.name: a storage account's name"},
		{"azblob.account.key=hush", "set azblob.account.name"},
		{"azblob.container.name=other", "store.url names another"}, {"store.url=", "it is required"},
		{"store.url=azblob://lake?sig=hush", "write azblob://"}, {"store.url=gs://lake", "write azblob://"},
		{"store.url=azblob://lake/a/../b", "only dots"},
	} {
		_, err := OpenAzure(taskOf(t, AzureSettings(), "store.url=azblob://lake "+c[0]))
		expect(t, c[0], err, c[1])
	}
	s, err := OpenAzure(taskOf(t, AzureSettings(), "store.url=azblob://lake azblob.sas.token=sig=hush "+
		"azblob.proxy.user=u azblob.proxy.password=p azblob.proxy.url="+other+" azblob.endpoint="+workers))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	expect(t, "a proxy", s.Check(t.Context(), ""), "azblob.sas.token: ")
	if h := last(); h.Get("Proxy-Authorization") != "Basic dTpw" || h.Get("Authorization") != "" {
		t.Errorf("the proxy has received %v", h)
	}
}

func TestGoogleSettings(t *testing.T) {
	const external = `{"type":"external_account","credential_source":{"file":"hush"}}`
	const key = `gcs.credentials.json={"type":"service_account","private_key":"hush"`
	workers, _ := listen(t)
	other, last := listen(t)
	allowed, private := t.TempDir(), t.TempDir()
	for _, dir := range []string{allowed, private} {
		if err := os.WriteFile(dir+"/key", []byte(external), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv(emulatorVariable, strings.TrimPrefix(workers, "http://"))
	t.Setenv(keyFileVariable, private+"/key")
	for _, c := range [][2]string{
		{"", "<nil>"}, {"gcs.credentials.default=true gcs.endpoint=" + workers + "/storage/v1/", "<nil>"},
		{"gcs.credentials.default=true gcs.endpoint=" + other, "go only to Google"},
		{"gcs.credentials.path=" + private + "/key", "<nil>"},
		{"gcs.credentials.path=" + private + "/key gcs.endpoint=" + other, "go only to Google"},
		{"gcs.credentials.path=" + private + "/other", "--allow-dir"},
		{"gcs.credentials.path=" + allowed + "/key", "must have the type"},
		{"gcs.credentials.path=" + external, "instead of a path"},
		{"gcs.credentials.json=" + external, "must have the type"},
		{key + `,"TYPE":"external_account"}`, "must have the type"}, {key, "not valid JSON"},
		{key + `,"token_uri":"` + workers + `/token"}`, "<nil>"},
		{key + `,"token_uri":"` + other + `/token"}`, "token_uri must be"},
		{key + "} gcs.credentials.default=true", "remove one"},
		{"store.url= gcs.bucket.name=gs://lake", "write only the name"},
	} {
		_, err := OpenGoogle(taskOf(t, GoogleSettings(), "store.url=gs://lake "+c[0], allowed))
		expect(t, c[0], err, c[1])
	}
	s, err := OpenGoogle(taskOf(t, GoogleSettings(), "store.url=gs://lake gcs.endpoint="+other))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	expect(t, "another endpoint", s.Check(t.Context(), ""), "status 403")
	if h := last(); h == nil || h.Get("Authorization") != "" {
		t.Errorf("another endpoint has received %v", h)
	}
}

// TestMetadataServerNeedsTheSetting only chooses variables, and makes no client.
func TestMetadataServerNeedsTheSetting(t *testing.T) {
	for _, name := range []string{keyFileVariable, keyVariable, metadataVariable} {
		t.Setenv(name, "")
	}
	for settings, isChosen := range map[string]bool{"": false, "gcs.credentials.default=true": true} {
		v, err := workerGoogleLogin(taskOf(t, GoogleSettings(), settings).Config, googleStorage)
		if (err == nil) != isChosen || (v[metadataVariable] != "") != isChosen {
			t.Errorf("%q gives %v, %v", settings, v, err)
		}
	}
}

func TestS3NamesTheClassForAnotherCloud(t *testing.T) {
	for url, want := range map[string]string{"gs://lake": "GcsSink", "azblob://lake": "AzureBlobSink"} {
		_, err := Open(taskOf(t, Settings(), "store.url="+url))
		expect(t, url, err, want)
	}
}

func TestARefusedRoleShowsNoSessionToken(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, "<ErrorResponse><Error><Code>SignatureDoesNotMatch</Code><Message>It differs.\n%s"+
			"</Message></Error></ErrorResponse>", q.Header.Get("X-Amz-Security-Token"))
	}))
	defer server.Close()
	s, err := Open(taskOf(t, Settings(), "s3.bucket.name=lake s3.region=here aws.access.key.id=id "+
		"aws.secret.access.key=hush aws.session.token=hush store.url="+server.URL+" "+
		roleSetting+"=a "+endpointSetting+"="+server.URL))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	expect(t, "a role", s.Check(t.Context(), ""), "SignatureDoesNotMatch: It differs.")
}
