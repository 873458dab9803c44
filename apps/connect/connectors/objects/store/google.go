package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/persistence/objstore/blob"
	"github.com/troupe-broker/troupe/persistence/objstore/gcs"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// EncodingSetting has the Content-Encoding of Google's objects, for a class that defines it.
const EncodingSetting = "gcs.object.content.encoding"

const (
	googleBucket   = "gcs.bucket.name"
	googleEndpoint = "gcs.endpoint"
	googleJSON     = "gcs.credentials.json"
	googlePath     = "gcs.credentials.path"
	googleDefault  = "gcs.credentials.default"

	keyFileVariable  = "GOOGLE_APPLICATION_CREDENTIALS"
	keyVariable      = "GOOGLE_CREDENTIALS"
	metadataVariable = "GCE_METADATA_HOST"
	emulatorVariable = "STORAGE_EMULATOR_HOST"

	googleStorage = "https://storage.googleapis.com"
)

// GoogleSettings returns those of [OpenGoogle].
func GoogleSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "store.url", Doc: "gs://BUCKET/PREFIX, in place of gcs.bucket.name."},
		{Name: googleBucket, Doc: "The bucket."},
		{Name: googleEndpoint, Doc: "The URL of an emulator or a private endpoint. The default is Google's."},
		{Name: googleJSON, Kind: connect.Password,
			Doc: "The key of a service account, as JSON. Without credentials, the worker's are used."},
		{Name: googlePath, Doc: "The file with that key, in a directory that the worker allows."},
		{Name: googleDefault, Kind: connect.Boolean, Default: "false",
			Doc: "Uses the identity of the worker's pod or machine, if the worker has no key."},
		{Name: "storage.class", Choices: []string{"io.confluent.connect.gcs.storage.GcsStorage"},
			Doc: "It has one value."},
	}
}

// OpenGoogle returns the bucket of a task. It makes no connection.
func OpenGoogle(t *connect.Task) (Store, error) {
	c, s := t.Config, sources{endpoint: googleEndpoint, container: googleBucket}
	l, locationErr := s.locate(c, "gs")
	own, err := oneOf(c, googleJSON, googlePath)
	if own != "" && c.Bool(googleDefault) {
		err = connect.Invalid(googleDefault, "%s is set too: remove one of the two", own)
	}
	if err := errors.Join(locationErr, err); err != nil {
		return nil, err
	}
	s.credentials = cmp.Or(own, googleJSON)
	endpoint := googleOrigin(cmp.Or(l.endpoint, workerGoogleEndpoint()))
	var v variables
	if own == "" || (own == googlePath && trimmed(c, googlePath) == os.Getenv(keyFileVariable)) {
		v, err = workerGoogleLogin(c, endpoint)
	} else {
		s.variables = []string{keyVariable, own}
		v, err = ownGoogleLogin(t, own, endpoint)
	}
	if err != nil {
		return nil, connect.Invalid(s.credentials, "%v", err)
	}
	client, err := gcs.New(l.container, blob.Options{Endpoint: endpoint, Getenv: v.get})
	if err != nil {
		return nil, s.explain(err)
	}
	return &cloud{client: client, prefix: l.prefix, encoding: c.Text(EncodingSetting), checkName: checkGoogleName,
		sources: s}, nil
}

// OpenGoogleWithToken returns a bucket that is reached with an access token, or with no credentials
// if that is empty.
func OpenGoogleWithToken(endpoint, bucket, token string) (Store, error) {
	s := sources{endpoint: googleEndpoint, container: googleBucket, credentials: googleJSON}
	v := variables{emulatorVariable: cmp.Or(endpoint, workerGoogleEndpoint())}
	client, err := gcs.NewWithToken(bucket, token, blob.Options{Getenv: v.get})
	if err != nil {
		return nil, s.explain(err)
	}
	return &cloud{client: client, checkName: checkGoogleName, sources: s}, nil
}

// googleOrigin removes the path with which Google's tools write an endpoint.
func googleOrigin(endpoint string) string {
	return strings.TrimSuffix(strings.TrimRight(endpoint, "/"), "/storage/v1")
}

func workerGoogleEndpoint() string {
	endpoint := cmp.Or(strings.TrimSpace(os.Getenv(emulatorVariable)), googleStorage)
	if !strings.Contains(endpoint, "://") {
		endpoint = "http://" + endpoint
	}
	return googleOrigin(endpoint)
}

// workerGoogleLogin returns the worker's credentials, without the files of gcloud. An endpoint that
// only the connector names gets none, which suits an emulator.
func workerGoogleLogin(c connect.Config, endpoint string) (variables, error) {
	anonymous := variables{emulatorVariable: endpoint}
	if endpoint != googleStorage && endpoint != workerGoogleEndpoint() {
		if c.Bool(googleDefault) || trimmed(c, googlePath) != "" {
			return nil, errors.New("this endpoint needs a key of the connector's own: the worker's own credentials " +
				"go only to Google, or to the endpoint in its variable " + emulatorVariable)
		}
		return anonymous, nil
	}
	for _, name := range [...]string{keyFileVariable, keyVariable, metadataVariable} {
		if value := strings.TrimSpace(os.Getenv(name)); value != "" {
			return variables{name: value}, nil
		}
	}
	switch {
	case endpoint != googleStorage:
		return anonymous, nil
	case c.Bool(googleDefault):
		return variables{metadataVariable: "metadata.google.internal"}, nil
	}
	return nil, errors.New("set it or " + googlePath + ", give the worker " + keyFileVariable + ", or set " +
		googleDefault + "=true for the identity of its pod or machine")
}

// googleKey has the fields of a connector's key that are passed on. Others can name files, programs
// and URLs.
type googleKey struct {
	Type         string `json:"type"`
	Email        string `json:"client_email"`
	PrivateKey   string `json:"private_key"`
	PrivateKeyID string `json:"private_key_id"`
	ClientID     string `json:"client_id"`
	ClientSecret string `json:"client_secret"`
	RefreshToken string `json:"refresh_token"`
	TokenURI     string `json:"token_uri"`
}

// ownGoogleLogin returns the key in a setting. A file gets no more trust than a text, since a sink
// can write one.
func ownGoogleLogin(t *connect.Task, setting, endpoint string) (_ variables, err error) {
	content := []byte(trimmed(t.Config, setting))
	if setting == googlePath {
		if bytes.HasPrefix(content, []byte("{")) { // an error would quote it
			return nil, errors.New("it has JSON instead of a path: use " + googleJSON)
		}
		content, err = t.Directories.ReadFile(string(content))
	}
	var key googleKey
	switch {
	case err != nil:
		return nil, err
	case json.Unmarshal(bytes.TrimPrefix(content, []byte("\uFEFF")), &key) != nil:
		return nil, errors.New(`the key is not valid JSON; within JSON or properties, write its \n as \\n`)
	case key.Type != "service_account" && key.Type != "authorized_user":
		return nil, errors.New("the key must have the type service_account or authorized_user: others can read " +
			"files and run programs, so only the worker's " + keyFileVariable + " may name them")
	case !isIssuerFor(endpoint, key.TokenURI):
		return nil, errors.New("the key's token_uri must be Google's, or be on the server of " + googleEndpoint)
	}
	content, err = json.Marshal(key)
	return variables{keyVariable: string(content)}, err
}

// isIssuerFor keeps a token that a third server gives to the worker from reaching an endpoint.
func isIssuerFor(endpoint, issuer string) bool {
	ofGoogle := []string{"", "https://oauth2.googleapis.com/token", "https://accounts.google.com/o/oauth2/token",
		"https://www.googleapis.com/oauth2/v4/token"}
	return slices.Contains(ofGoogle, issuer) || strings.HasPrefix(issuer, endpoint+"/")
}

func checkGoogleName(name string) error {
	if strings.HasPrefix(name, ".well-known/acme-challenge/") {
		return errors.New("the object's key would begin with .well-known/acme-challenge/, which Google refuses")
	}
	return nil
}
