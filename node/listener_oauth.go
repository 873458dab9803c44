package node

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/claim"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// oauthOptions are the options of OAuthBearerLoginModule that are obeyed, or that restrict nothing.
// Any other may be meant to restrict tokens, as those of Strimzi are.
var oauthOptions = slices.Concat(ssl.Properties, []string{
	"unsecuredValidatorPrincipalClaimName", "unsecuredValidatorScopeClaimName", "unsecuredValidatorRequiredScope",
	"unsecuredValidatorAllowableClockSkewMs",
	// A broker of Kafka logs in to the others with these.
	"clientId", "clientSecret", "scope", "extension_*", "unsecuredLogin*", "username", "password", "serviceName",
	"ssl.provider", "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm", "ssl.secure.random.implementation",
})

// readOAuth returns the mechanism OAUTHBEARER. Without a JWKS, tokens need no signature, unless
// signed ones are required.
func (c *Config) readOAuth(l setting.Layers, one *Listener, module loginModule, signed bool) (m auth.Mechanism, err error) {
	if other := module.optionsExcept(oauthOptions...); len(other) > 0 {
		return m, fmt.Errorf("%s: Troupe does not have the option %s: remove it, and restrict tokens with the settings sasl.oauthbearer.*",
			module.as, other[0])
	}
	get := func(name string) (value, as string) { return l.OfMechanism(one.Name, "oauthbearer", name) }
	audience, _ := get("sasl.oauthbearer.expected.audience")
	o := auth.OAuth{
		Audience:  setting.Elements(audience),
		Scope:     strings.Fields(module.Options["unsecuredValidatorRequiredScope"]),
		ClockSkew: time.Duration(numberOf(get("sasl.oauthbearer.clock.skew.seconds"))) * time.Second,
	}
	o.Issuer, _ = get("sasl.oauthbearer.expected.issuer")
	o.SubClaim, _ = get("sasl.oauthbearer.sub.claim.name")
	o.ScopeClaim, _ = get("sasl.oauthbearer.scope.claim.name")
	o.GroupsClaim, _ = get(setting.GroupsClaim)
	if err := claim.CheckName(o.GroupsClaim); err != nil {
		return m, fmt.Errorf("%s: %w", setting.GroupsClaim, err)
	}
	address, as := get("sasl.oauthbearer.jwks.endpoint.url")
	if address == "" {
		if signed || module.Class == "" || audience != "" || o.Issuer != "" {
			return m, fmt.Errorf("listeners: %s has no keys to check the tokens of OAUTHBEARER: set %s", one.Name, as)
		}
		c.note("%s takes tokens of OAUTHBEARER without a signature, so everybody can log in as anybody: set %s", one.Name, as)
		return unsignedOAuth(o, module)
	}
	c.readUnverifiedClaims(&o, get)
	if _, err := ssl.Client(module.Options); err != nil {
		return m, fmt.Errorf("%s: %w", module.as, err)
	}
	one.keys, err = newTokenKeys(as, address, setting.Duration(numberOf(get("sasl.oauthbearer.jwks.endpoint.refresh.ms"))))
	if err != nil {
		return m, err
	}
	one.keys.ssl = module.Options
	o.Keys = one.keys.find
	o.KeysURL = one.keys.url
	o.KeysUnknown = one.keys.areUnknown
	o.ReadKeys = one.keys.request
	return auth.OAuthBearer(o), nil
}

// readUnverifiedClaims reads whether tokens may have any issuer or audience while none is expected,
// and notes the consequence.
func (c *Config) readUnverifiedClaims(o *auth.OAuth, get func(name string) (value, as string)) {
	_, issuerAs := get("sasl.oauthbearer.expected.issuer")
	anyIssuer, anyIssuerAs := get("sasl.oauthbearer.allow.unverified.issuer")
	o.AnyIssuer = strings.EqualFold(anyIssuer, "true")
	switch {
	case o.Issuer != "":
	case o.AnyIssuer:
		c.note("%s is true, so other tenants with the same signing keys can log in: set %s", anyIssuerAs, issuerAs)
	default:
		c.note("%s is not set, so tokens whose issuer (iss) is no parent of the keys' URL are refused", issuerAs)
	}
	audience, audienceAs := get("sasl.oauthbearer.expected.audience")
	anyAudience, anyAudienceAs := get("sasl.oauthbearer.allow.unverified.audience")
	o.AnyAudience = strings.EqualFold(anyAudience, "true")
	switch {
	case audience != "":
	case o.AnyAudience:
		c.note("%s is true, so tokens that were issued for other services can log in: set %s",
			anyAudienceAs, audienceAs)
	default:
		c.note("%s is not set, so tokens with another audience (aud) than kafka are refused", audienceAs)
	}
}

// unsignedOAuth returns the mechanism with the options of Kafka's validator for unsigned tokens.
func unsignedOAuth(o auth.OAuth, module loginModule) (auth.Mechanism, error) {
	o.SubClaim = cmp.Or(module.Options["unsecuredValidatorPrincipalClaimName"], o.SubClaim)
	o.ScopeClaim = cmp.Or(module.Options["unsecuredValidatorScopeClaimName"], o.ScopeClaim)
	if skew := module.Options["unsecuredValidatorAllowableClockSkewMs"]; skew != "" {
		millis, err := strconv.ParseUint(skew, 10, 31)
		if err != nil {
			return auth.Mechanism{}, fmt.Errorf("%s: unsecuredValidatorAllowableClockSkewMs is a number of milliseconds", module.as)
		}
		o.ClockSkew = time.Duration(millis) * time.Millisecond
	}
	return auth.OAuthBearer(o), nil
}

// tokens returns the kind of tokens that the listener takes; empty if it takes none.
func (l Listener) tokens() vitals.TokenKind {
	if !l.realm().TakesTokens() {
		return ""
	}
	switch o := l.sasl.Tokens(); {
	case o.ReadsGroups():
		return vitals.TokensWithGroups
	case o.Keys == nil:
		return vitals.UnsignedTokens
	}
	return vitals.SignedTokens
}

// checkUnsignedTokens returns an error if other machines can log in at a port with unsigned tokens,
// and no setting allows that.
func (c *Config) checkUnsignedTokens() error {
	for _, port := range c.openListeners() {
		allows, as := c.Layers().OfMechanism(port.Name, "oauthbearer", "sasl.oauthbearer.allow.unsigned.tokens")
		if port.tokens() == vitals.UnsignedTokens && !port.isLocal() && !strings.EqualFold(allows, "true") {
			return fmt.Errorf("%s at %s would take tokens without a signature, so everybody could log in as anybody: "+
				"set sasl.oauthbearer.jwks.endpoint.url, or for a test %s=true", port.Name, port.Address, as)
		}
	}
	return nil
}
