#include "daemon/security_keys.h"

namespace dlog::daemon {

/// Client authentication settings, for listeners that require it.
// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<ConfigKey> authentication_keys() {
    return {
        {.name = "sasl.enabled.mechanisms",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "LIST",
         .documentation =
             "Comma-separated SASL mechanisms: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER. "
             "Default: SCRAM, plus the others on TLS or local connections."},
        {.name = "connections.max.reauth.ms",
         .type = KeyType::kInteger,
         .default_value = "0",
         .value_name = "MS",
         .documentation = "The session lifetime, after which a client must re-authenticate on the "
                          "same connection. 0: until the connection closes or the token expires."},
        {.name = "sasl.oauthbearer.expected.issuer",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "The required issuer (`iss` claim) of OAuth tokens. Its signing keys are "
                          "found through OpenID Connect Discovery."},
        {.name = "sasl.oauthbearer.jwks.endpoint.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "The JWKS URL of the token signing keys, used instead of discovery: "
                          "`https://...`, `http://...` or `file:/...`."},
        {.name = "sasl.oauthbearer.expected.audience",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "Accepted audiences. A token's `aud` claim must contain one."},
        {.name = "sasl.oauthbearer.required.scopes",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "Scopes that every token must have."},
        {.name = "sasl.oauthbearer.sub.claim.name",
         .type = KeyType::kText,
         .default_value = "sub",
         .value_name = "CLAIM",
         .documentation = "The token claim that holds the user name."},
        {.name = "sasl.oauthbearer.groups.claim.name",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "CLAIM",
         .documentation =
             "The token claim that lists the user's groups, such as `realm_access.roles`."},
        {.name = "sasl.oauthbearer.scope.claim.name",
         .type = KeyType::kText,
         .default_value = "scope",
         .value_name = "CLAIM",
         .documentation = "The token claim that lists the scopes."},
        {.name = "sasl.oauthbearer.clock.skew.seconds",
         .type = KeyType::kInteger,
         .default_value = "30",
         .value_name = "N",
         .documentation = "The allowed clock skew between the issuer and this node.",
         .maximum = 3600},
        {.name = "delegation.token.max.lifetime.ms",
         .type = KeyType::kInteger,
         .default_value = "604800000",
         .value_name = "MS",
         .documentation = "The maximum lifetime of a delegation token, including renewals.",
         .minimum = 1,
         .maximum = kPeriodMsMax},
        {.name = "delegation.token.expiry.time.ms",
         .type = KeyType::kInteger,
         .default_value = "86400000",
         .value_name = "MS",
         .documentation = "How long a delegation token is valid without renewal.",
         .minimum = 1,
         .maximum = kPeriodMsMax},
    };
}

/// Settings for LDAP authentication.
// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<ConfigKey> ldap_keys() {
    return {
        {.name = "ldap.url",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "ldaps://HOST[:PORT],...",
         .documentation =
             "LDAP servers that check the passwords of users not defined in the cluster. These "
             "users authenticate with SASL PLAIN. Servers are tried in order."},
        {.name = "ldap.start.tls",
         .type = KeyType::kBoolean,
         .default_value = "false",
         .value_name = "true|false",
         .documentation = "Upgrades `ldap://` connections to TLS with StartTLS."},
        {.name = "ldap.truststore.location",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "PEM file with the CAs that sign the LDAP server's certificate. Default: "
                          "the system trust store."},
        {.name = "ldap.user.dn",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation =
             "The template for user DNs, as in `uid={user},ou=people,dc=example,dc=org`."},
        {.name = "ldap.user.base",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "The base DN for user searches, instead of `ldap.user.dn`."},
        {.name = "ldap.user.filter",
         .type = KeyType::kText,
         .default_value = "(uid={user})",
         .value_name = "FILTER",
         .documentation = "The search filter that finds a user under `ldap.user.base`."},
        {.name = "ldap.bind.dn",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "The DN of the service account for searches. Default: user searches are "
                          "anonymous, and group searches bind as the user."},
        {.name = "ldap.bind.password.file",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "File with the password of `ldap.bind.dn`. Other OS users must not be "
                          "able to read it."},
        {.name = "ldap.group.base",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "NAME",
         .documentation = "The base DN for group searches. Groups can be members of roles. If "
                          "unset, groups are not looked up."},
        {.name = "ldap.group.filter",
         .type = KeyType::kText,
         .default_value = "(member={dn})",
         .value_name = "FILTER",
         .documentation = "The search filter that finds a user's groups. `{dn}` is the user's DN, "
                          "and `{user}` is the login name."},
        {.name = "ldap.group.attribute",
         .type = KeyType::kText,
         .default_value = "cn",
         .value_name = "ATTRIBUTE",
         .documentation = "The attribute that holds a group's name."},
        {.name = "ldap.cache.ms",
         .type = KeyType::kInteger,
         .default_value = "60000",
         .value_name = "MS",
         .documentation = "How long a successful LDAP authentication is cached.",
         .maximum = 86'400'000},
    };
}

std::vector<ConfigKey> key_management_keys() {
    return {
        {.name = "encryption.key",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "URI",
         .documentation = "Encrypts a new data directory, tiered storage and scheduled backups "
                          "under this master key: `file:`, `aws-kms:`, `gcp-kms:`, `azure-kms:`, "
                          "`openbao:`, `vault:`, `pkcs11:` or `command:`. Further keys in the list "
                          "only decrypt."},
        {.name = "encryption.exclude",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "Leaves these to the object store's own encryption: `tier`, `backup`, "
                          "`iceberg`. An encrypted node publishes Iceberg tables only with the "
                          "last."},
    };
}

std::vector<ConfigKey> sso_keys() {
    return {
        {.name = "sso.client.id",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "ID",
         .documentation = "Enables single sign-on in the console and in `dlog login`, as this "
                          "OpenID Connect client of `sasl.oauthbearer.expected.issuer`."},
        {.name = "sso.client.secret.file",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "FILE",
         .documentation = "File with the client's secret, unless it is a public client."},
        {.name = "sso.device.client.id",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "ID",
         .documentation = "The public client that `dlog login` uses. Default: `sso.client.id`."},
        {.name = "sso.scopes",
         .type = KeyType::kList,
         .default_value = "profile",
         .value_name = "LIST",
         .documentation = "The scopes that are requested in addition to `openid`."},
        {.name = "sso.session.ms",
         .type = KeyType::kInteger,
         .default_value = "3600000",
         .value_name = "N",
         .documentation = "The lifetime of a console session after single sign-on.",
         .minimum = 1000,
         .maximum = 43'200'000},
        {.name = "sso.mfa.acr",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "Requires multi-factor authentication: on all listeners, a token needs "
                          "one of these `acr` values. They are requested at sign-on."},
        {.name = "sso.mfa.amr",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "Like `sso.mfa.acr`, for `amr` values such as `mfa` and `otp`. If both "
                          "are set, either suffices."},
        {.name = "sso.mfa.exempt.clients",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "LIST",
         .documentation = "The OAuth clients of services, whose tokens need no second factor."},
    };
}

}  // namespace dlog::daemon
