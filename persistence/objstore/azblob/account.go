package azblob

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/persistence/objstore/blob"
)

const (
	connectionVariable = "AZURE_STORAGE_CONNECTION_STRING"
	// developmentStorage is what UseDevelopmentStorage=true stands for. Azurite's key is public.
	developmentStorage = "AccountName=devstoreaccount1;BlobEndpoint=http://127.0.0.1:10000/devstoreaccount1;" +
		"AccountKey=Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
)

// account is a storage account as it is configured. Any field may be empty.
type account struct {
	name, endpoint, key, sas string
	// variable is set if key and sas are from a connection string.
	variable string
}

func findAccount(named string, o blob.Options) (a account, err error) {
	a = account{
		name:     cmp.Or(named, o.Variable("AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_ACCOUNT_NAME")),
		endpoint: o.Variable("AZURE_STORAGE_SERVICE_ENDPOINT"),
		key:      o.Variable("AZURE_STORAGE_KEY", "AZURE_STORAGE_ACCOUNT_KEY"),
		sas:      o.Variable("AZURE_STORAGE_SAS_TOKEN"),
	}
	if text := o.Variable(connectionVariable); text != "" {
		a, err = parseConnectionString(text)
	}
	a.name = cmp.Or(a.name, named)
	a.endpoint = cmp.Or(o.Endpoint, a.endpoint)
	if err == nil && named != "" && a.name != named {
		err = blob.Errorf(blob.BadAccount, "the connection string is that of another storage account").
			Advise("correct the account or " + connectionVariable)
	}
	return a, err
}

func parseConnectionString(text string) (account, error) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(strings.Trim(text, `"'`), ";") {
		name, value, _ := strings.Cut(field, "=")
		fields[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
	}
	if strings.EqualFold(fields["usedevelopmentstorage"], "true") && fields["developmentstorageproxyuri"] == "" {
		return parseConnectionString(developmentStorage)
	}
	a := account{name: fields["accountname"], endpoint: fields["blobendpoint"], key: fields["accountkey"],
		sas: fields["sharedaccesssignature"], variable: connectionVariable}
	if a.name+a.endpoint == "" || a.key+a.sas == "" {
		return a, blob.Errorf(blob.BadCredentials, "the connection string needs AccountName or BlobEndpoint, "+
			"and AccountKey or SharedAccessSignature").
			Advise("copy all of it to " + connectionVariable + ", and quote it in a shell")
	}
	scheme := cmp.Or(fields["defaultendpointsprotocol"], "https")
	a.endpoint = cmp.Or(a.endpoint, scheme+"://"+a.name+".blob."+cmp.Or(fields["endpointsuffix"], "core.windows.net"))
	return a, nil
}

// locate returns the endpoint, and takes a missing name from it.
func (a *account) locate() (*url.URL, error) {
	if a.name+a.endpoint == "" {
		return nil, missingAccount()
	}
	u, err := parseEndpoint(cmp.Or(a.endpoint, "https://"+a.name+".blob.core.windows.net"))
	if err := cmp.Or(checkAccount(a.name), err); err != nil {
		return nil, err
	}
	if strings.Contains(u.Host, ".blob.core.") {
		label, _, _ := strings.Cut(strings.ToLower(u.Host), ".")
		// No account has a hyphen. Endings such as -secondary and -internetrouting choose a route.
		label, _, _ = strings.Cut(label, "-")
		a.name = cmp.Or(a.name, label)
		if a.name != label {
			return nil, blob.Errorf(blob.BadAccount, "%s is not the endpoint of the storage account %s", u, a.name).
				Advise("correct one of them")
		}
	}
	return u, nil
}

func missingAccount() error {
	return blob.Errorf(blob.BadAccount, "the storage account has no name").
		Advise("set AZURE_STORAGE_ACCOUNT, or add ?storage_account=NAME to the URL")
}

// CheckEndpoint refuses an invalid endpoint.
func CheckEndpoint(text string) error {
	_, err := parseEndpoint(text)
	return err
}

// parseEndpoint allows a path for emulators, which have the account there.
func parseEndpoint(text string) (*url.URL, error) {
	u, err := blob.ParseEndpoint(text)
	if err != nil {
		return nil, err
	}
	if strings.Contains(u.Host, ".dfs.core.") || (strings.Contains(u.Host, ".blob.") && u.Path != "") {
		return nil, blob.Errorf(blob.BadEndpoint, "the endpoint is not that of the Blob service").
			Advise("write https://ACCOUNT.blob.core.windows.net, without the container")
	}
	return u, nil
}

// CheckNames refuses names that Azure does not allow. The account may be empty.
func CheckNames(account, container string) error {
	isValid := regexp.MustCompile(`^\$?[a-z0-9]+(-[a-z0-9]+)*$`).MatchString(container)
	if !isValid || len(container) < 3 || len(container) > 63 {
		return blob.Errorf(blob.BadContainer, "a container's name has 3 to 63 lowercase letters, digits and hyphens").
			Advise("write azblob://CONTAINER/PREFIX?storage_account=ACCOUNT")
	}
	return checkAccount(account)
}

func checkAccount(name string) error {
	if !regexp.MustCompile(`^([a-z0-9]{3,24})?$`).MatchString(name) {
		return blob.Errorf(blob.BadAccount, "a storage account's name has 3 to 24 lowercase letters and digits").
			Advise("write only the name, without .blob.core.windows.net")
	}
	return nil
}
