// An identity provider on loopback. Its arguments are the folder of .ci/web-tools and the console's URL.
// It prints its issuer. Everybody can log in, and is in the group with their name and an "s".
// With a third argument, access tokens are JWTs for the audience kafka that last as many seconds, and can be refreshed.
// Then /account?id=NAME&groups=A,B changes an account, and without groups disables it.
const { createServer } = require("node:http");
const { generateKeyPairSync } = require("node:crypto");

const [tools, consoleURL, tokenSeconds] = process.argv.slice(2);
const changed = new Map();
const groupsOf = (id) => (changed.has(id) ? changed.get(id) : [`${id}s`]);
const page = (body) => `<!doctype html><title>Identity provider</title><main>${body}</main>`;

const configuration = {
  clients: [
    {
      client_id: "troupe",
      client_secret: "secret-of-console",
      grant_types: tokenSeconds ? ["authorization_code", "refresh_token"] : ["authorization_code"],
      redirect_uris: [`${consoleURL}/oidc-callback`],
      post_logout_redirect_uris: [`${consoleURL}/`],
    },
  ],
  jwks: { keys: [generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" })] },
  cookies: { keys: ["for tests"] },
  pkce: { required: () => true },
  claims: { profile: ["preferred_username", "groups"], email: ["email"] },
  findAccount: (_, id) =>
    groupsOf(id) && { accountId: id, claims: () => ({ sub: id, preferred_username: `${id}@example.com`, groups: groupsOf(id) }) },
  interactions: { url: () => "/form" },
  features: {
    // The built-in pages load fonts from the internet.
    devInteractions: { enabled: false },
    rpInitiatedLogout: {
      logoutSource: (ctx, form) => {
        ctx.body = page(`${form}<button form="op.logoutForm" name="logout" value="yes">Sign out</button>`);
      },
    },
  },
  renderError: (ctx, problem) => {
    ctx.body = problem;
  },
};

const brokers = "urn:kafka";
if (tokenSeconds) {
  configuration.issueRefreshToken = () => true;
  configuration.rotateRefreshToken = true;
  configuration.extraTokenClaims = (_, token) => ({ groups: groupsOf(token.accountId) });
  configuration.features.resourceIndicators = {
    defaultResource: () => brokers,
    useGrantedResource: () => true,
    getResourceServerInfo: () => ({ scope: "", audience: "kafka", accessTokenFormat: "jwt", accessTokenTTL: Number(tokenSeconds) }),
  };
}

function changeAccount(request, response) {
  const query = new URL(request.url, "http://localhost").searchParams;
  changed.set(query.get("id"), query.get("groups")?.split(","));
  response.end();
}

async function serveForm(provider, request, response) {
  const accountId = new URL(request.url, provider.issuer).searchParams.get("account");
  if (!accountId) {
    response.writeHead(200, { "Content-Type": "text/html" }).end(page('<form><input name="account"><button>Sign in</button></form>'));
    return;
  }
  const grant = new provider.Grant({ accountId, clientId: "troupe" });
  grant.addOIDCScope("openid profile email");
  grant.addResourceScope(brokers, "");
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

// Its notices about default settings would precede the issuer.
console.info = () => {};
const server = createServer().listen(0, "127.0.0.1", async () => {
  const { Provider } = await import(`${tools}/node_modules/oidc-provider/lib/index.js`);
  const provider = new Provider(`http://127.0.0.1:${server.address().port}`, configuration);
  provider.on("server_error", (_, error) => console.error(error));
  const serve = provider.callback();
  server.on("request", (request, response) => {
    if (request.url.startsWith("/account")) {
      return changeAccount(request, response);
    }
    return request.url.startsWith("/form") ? serveForm(provider, request, response) : serve(request, response);
  });
  console.log(provider.issuer);
});
