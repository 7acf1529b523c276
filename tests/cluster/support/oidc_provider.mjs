// OpenID providers for tests, made of the npm package oidc-provider: one for each port. oidc.py starts and controls them.
import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { json } from "node:stream/consumers";
import { pathToFileURL } from "node:url";

const options = JSON.parse(process.argv[2]);
const { default: Provider } = await import(pathToFileURL(`${options.package}/lib/index.js`));
const RESOURCE = "urn:example:mail";

function newKey(alg) {
    const [type, parameters] = { RS256: ["rsa", { modulusLength: 2048 }], PS256: ["rsa", { modulusLength: 2048 }],
        ES256: ["ec", { namedCurve: "P-256" }], EdDSA: ["ed25519"] }[alg];
    // Node.js 20 can deadlock in export() of a key that it has just generated, so the generator does the encoding.
    const encodings = { publicKeyEncoding: { format: "jwk" }, privateKeyEncoding: { format: "jwk" } };
    return { ...generateKeyPairSync(type, { ...parameters, ...encodings }).privateKey, kid: randomUUID(), alg, use: "sig" };
}

class Realm {
    constructor(port) {
        this.issuer = `${options.cert ? "https" : "http"}://localhost:${port}`;
        this.state = { mode: "up", discovery: {}, userinfo: {}, replies: {} };
        this.requests = [];
        this.held = [];
        this.claims = new Map();
        this.rotate({ algorithms: ["ES256"] });
    }

    // The new keys sign from now on. The old ones are withdrawn.
    rotate({ algorithms }) {
        this.keys = algorithms.map(newKey);
        this.build();
    }

    build() {
        const alg = this.keys[0].alg;
        const client = { client_secret: options.secret, id_token_signed_response_alg: alg };
        this.provider = new Provider(this.issuer, {
            jwks: { keys: this.keys },
            cookies: { keys: ["a cookie key for tests"] },
            clients: [{ ...client, client_id: "webmail", redirect_uris: [options.redirect], token_endpoint_auth_method: "client_secret_post" },
                { ...client, client_id: "merlion", ...options.console ? { redirect_uris: [options.console] } : { redirect_uris: [], response_types: [], grant_types: [] } }],
            claims: { email: ["email", "email_verified"] },
            findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, email: id, email_verified: true }) }),
            extraTokenClaims: (_, token) => ({ email: token.accountId, email_verified: true, ...this.claims.get(token.grantId) }),
            features: {
                introspection: { enabled: true, allowedPolicy: () => true },
                resourceIndicators: {
                    defaultResource: () => this.state.thin ? undefined : RESOURCE, // without one, only UserInfo has the address
                    useGrantedResource: () => true,
                    getResourceServerInfo: () => ({ scope: "mail", audience: "mail", accessTokenFormat: "jwt", jwt: { sign: { alg } } }),
                },
            },
        });
        this.provider.use(async (context, next) => {
            await next();
            if (context.path === "/.well-known/openid-configuration")
                Object.assign(context.body, this.state.discovery);
            // This provider's own UserInfo takes no token that has an audience, and so no JWT; that of others does.
            const answer = context.path === "/me" && this.state.userinfo[context.get("Authorization").replace("Bearer ", "")];
            if (answer)
                Object.assign(context, { status: 200, body: answer });
            if (context.path === "/token" && context.body.id_token && this.state.idToken)
                context.body.id_token = this.changedIdToken(context.body.id_token, this.state.idToken);
            Object.assign(context, this.state.replies[context.path]); // a status and a body in place of the real ones
        });
        this.handler = this.provider.callback();
    }

    // Either `text` in its place, or the token with other `claims`, signed again (ES256) unless `keepSignature` is set.
    changedIdToken(token, { text, claims, keepSignature }) {
        const [header, payload, signature] = token.split(".");
        const changed = { ...JSON.parse(Buffer.from(payload, "base64url")), ...claims };
        const signed = `${header}.${Buffer.from(JSON.stringify(changed)).toString("base64url")}`;
        const key = { key: this.keys[0], format: "jwk", dsaEncoding: "ieee-p1363" };
        return text ?? `${signed}.${keepSignature ? signature : sign("sha256", Buffer.from(signed), key).toString("base64url")}`;
    }

    // An access token as the token endpoint would issue it, without the login in a browser.
    async token({ user, format = "jwt", audience = "mail", scope = "mail", lifetime = 600, alg = this.keys[0].alg, claims = {}, age = 0 }) {
        const grant = new this.provider.Grant({ accountId: user, clientId: "webmail" });
        grant.addResourceScope(RESOURCE, scope);
        if (!audience)
            grant.addOIDCScope("openid email");
        const grantId = await grant.save();
        this.claims.set(grantId, claims);
        const resourceServer = audience && new this.provider.ResourceServer(RESOURCE, { scope, audience, accessTokenFormat: format, jwt: { sign: { alg } } });
        const client = await this.provider.Client.find("webmail");
        const iat = Math.floor(Date.now() / 1000) - age;
        return new this.provider.AccessToken({ accountId: user, client, grantId, scope, ...audience && { resourceServer }, expiresIn: lifetime, iat }).save();
    }

    async revoke({ token }) {
        await (await this.provider.AccessToken.find(token)).destroy();
    }

    // mode: "up"; "down" drops connections; "stalled" holds requests until the mode changes.
    set(state) {
        Object.assign(this.state, state);
        for (const [request, response] of this.held.splice(0))
            this.serve(request, response);
    }

    log() {
        return this.requests;
    }

    serve(request, response) {
        if (this.state.mode === "down")
            request.socket.destroy();
        else if (this.state.mode === "stalled")
            this.held.push([request, response]);
        else
            this.handler(request, response);
    }

    async receive(request, response) {
        const [, action] = request.url.match(/^\/test\/(rotate|token|revoke|set|log)$/) ?? [];
        if (action)
            return response.end(JSON.stringify(await this[action](await json(request)) ?? null));
        this.requests.push(request.url);
        this.serve(request, response);
    }
}

for (const port of options.ports) {
    const realm = new Realm(port);
    const receive = (request, response) => realm.receive(request, response).catch(error => response.writeHead(500).end(error.stack));
    const server = options.cert ? https.createServer({ cert: readFileSync(options.cert), key: readFileSync(options.key) }, receive) : http.createServer(receive);
    server.listen(port, "127.0.0.1");
}
