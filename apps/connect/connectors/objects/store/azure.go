package store

import (
	"cmp"
	"errors"
	"os"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/persistence/objstore/azblob"
	"github.com/troupe-broker/troupe/persistence/objstore/blob"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	azureAccount    = "azblob.account.name"
	azureContainer  = "azblob.container.name"
	azureEndpoint   = "azblob.endpoint"
	azureKey        = "azblob.account.key"
	azureSAS        = "azblob.sas.token"
	azureConnection = "azblob.connection.string"
	azureTenant     = "azblob.tenant.id"
	azureClient     = "azblob.client.id"
	azureSecret     = "azblob.client.secret"
	azureProxy      = "azblob.proxy"
)

// AzureSettings returns those of [OpenAzure].
func AzureSettings() []connect.Setting {
	return append([]connect.Setting{
		{Name: "store.url", Doc: "azblob://CONTAINER/PREFIX?storage_account=ACCOUNT, in place of the next two."},
		{Name: azureAccount, Doc: "The storage account."},
		{Name: azureContainer, Doc: "The container."},
		{Name: azureEndpoint, Doc: "The URL of the Blob service. The default is that of the account in Azure."},
		{Name: azureKey, Kind: connect.Password, Doc: "The account's key. Without credentials, the worker's are used."},
		{Name: azureSAS, Kind: connect.Password, Doc: "A shared access signature, in place of the key."},
		{Name: azureConnection, Kind: connect.Password, Doc: "A connection string, in place of account and key."},
		{Name: azureTenant, Doc: "The tenant of a service principal."},
		{Name: azureClient, Doc: "The client ID of a service principal."},
		{Name: azureSecret, Kind: connect.Password, Doc: "The secret of a service principal, in place of the key."},
		{Name: "storage.class", Choices: []string{"io.confluent.connect.azure.blob.storage.AzureBlobStorage"},
			Doc: "It has one value."},
	}, proxySettings(azureProxy)...)
}

// OpenAzure returns the container of a task. It makes no connection.
func OpenAzure(t *connect.Task) (Store, error) {
	s := sources{endpoint: azureEndpoint, account: azureAccount, container: azureContainer}
	l, locationErr := s.locate(t.Config, "azblob")
	own, err := oneOf(t.Config, azureKey, azureSAS, azureConnection, azureSecret)
	if own != azureSecret && trimmed(t.Config, azureTenant)+trimmed(t.Config, azureClient) != "" {
		err = cmp.Or(err, connect.Invalid(azureSecret, "it is required with %s and %s: "+
			"only the worker's variables choose its own identity", azureTenant, azureClient))
	}
	if err := errors.Join(locationErr, err); err != nil {
		return nil, err
	}
	s.credentials = cmp.Or(own, azureKey)
	var client blob.Client
	if own == "" {
		client, err = azureAsWorker(t.Config, l)
	} else {
		client, err = azureAsConnector(t.Config, l, &s)
	}
	if err != nil {
		return nil, s.explain(err)
	}
	return &cloud{client: client, prefix: l.prefix, checkName: checkAzureName, sources: s}, nil
}

// azureAsConnector returns a client with the credentials of the settings.
func azureAsConnector(c connect.Config, l location, s *sources) (_ blob.Client, err error) {
	s.variables = []string{"AZURE_STORAGE_ACCOUNT", azureAccount, "AZURE_STORAGE_KEY", azureKey,
		"AZURE_STORAGE_SAS_TOKEN", azureSAS, "AZURE_STORAGE_CONNECTION_STRING", azureConnection,
		"AZURE_TENANT_ID", azureTenant, "AZURE_CLIENT_ID", azureClient, "AZURE_CLIENT_SECRET", azureSecret}
	v := variables{"AZURE_AUTHORITY_HOST": os.Getenv("AZURE_AUTHORITY_HOST")}
	for i := 0; i < len(s.variables); i += 2 {
		v[s.variables[i]] = c.Text(s.variables[i+1])
	}
	if s.credentials == azureConnection && l.endpoint == "" {
		s.endpoint = azureConnection
	}
	o := blob.Options{Endpoint: l.endpoint, Getenv: v.get}
	if trimmed(c, azureProxy+".url") != "" {
		o.Transport, err = newTransport(c, azureProxy)
	}
	if err != nil {
		return nil, err
	}
	return azblob.New(l.account, l.container, o)
}

// azureAsWorker returns a client with the worker's credentials, if they stay with Azure or with the
// worker's own endpoint.
func azureAsWorker(c connect.Config, l location) (blob.Client, error) {
	if trimmed(c, azureProxy+".url") != "" {
		return nil, connect.Invalid(azureProxy+".url", "the worker's own credentials do not pass through it: "+
			"set %s, or give the worker HTTPS_PROXY", azureKey)
	}
	if !isTrustedAzure(l) {
		return nil, connect.Invalid(azureKey, "it is required: the worker's own credentials go only to Azure, "+
			"or to the endpoint in its variable AZURE_STORAGE_SERVICE_ENDPOINT")
	}
	client, err := azblob.New(l.account, l.container, blob.Options{Endpoint: l.endpoint})
	if failed, is := errors.AsType[*blob.Error](err); is && failed.Cause == blob.BadCredentials {
		return nil, connect.Invalid(azureKey, "set it, %s or %s; or else in the worker, %v",
			azureSAS, azureConnection, err)
	}
	return client, err
}

// isTrustedAzure allows any account, since its owner does not run the server.
func isTrustedAzure(l location) bool {
	endpoint := strings.TrimRight(l.endpoint, "/")
	if endpoint == "" || regexp.MustCompile(`^https://[a-z0-9-]+\.blob\.core\.windows\.net$`).MatchString(endpoint) {
		return true
	}
	usual, err := azblob.New(l.account, l.container, blob.Options{})
	if err != nil {
		return false
	}
	defer usual.Close()
	return endpoint == usual.Endpoint()
}

// checkAzureName takes a backslash for a slash, as Azure does.
func checkAzureName(name string) error {
	const namesMax = 61 // with a hierarchical namespace
	name = "/" + strings.ReplaceAll(name, `\`, "/")
	switch {
	case strings.HasSuffix(name, "."), strings.Contains(name, "/./"), strings.Contains(name, "/../"):
		return errors.New("the object's key would end in a dot or have a name of only dots, which Azure drops")
	case strings.Count(name, "/") > namesMax:
		return errors.New("the object's key would have more than 60 directories")
	}
	return nil
}
