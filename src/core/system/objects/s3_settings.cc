// AWS SDKs and Tools Reference Guide, "Shared config and credentials files" and "Settings
// reference".
#include "objects/s3_settings.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "base/trim.h"

namespace dlog::objects {

namespace {

std::unexpected<Error> invalid(std::string text, std::string hint) {
    return unexpected(Error{Fault::kInvalid, std::move(text), std::move(hint)});
}

/// Returns true if `text` contains only lowercase letters, digits and `others`.
bool is_made_of(std::string_view text, std::string_view others) {
    return std::ranges::all_of(text, [&](char letter) {
        return (letter >= 'a' && letter <= 'z') || (letter >= '0' && letter <= '9') ||
               others.contains(letter);
    });
}

bool is_one_word(std::string_view text) {
    return std::ranges::all_of(text, [](char letter) { return letter > ' ' && letter <= '~'; });
}

/// Adds the settings of one section of an INI file, without overwriting existing ones.
void read_section(std::string_view text, std::string_view section, Parameters& settings) {
    bool is_inside = false;
    bool is_nested = false;  // inside a nested block such as "s3 ="
    for (const std::string_view raw : split_at(text, '\n')) {
        const std::string_view line = trim(raw);
        if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
        if (is_nested && (raw.starts_with(' ') || raw.starts_with('\t'))) continue;
        if (line.starts_with('[')) is_inside = trim(line.substr(1, line.find(']') - 1)) == section;
        is_nested = line.find('=') == line.size() - 1;
        if (!is_inside || !line.contains('=') || is_nested) continue;
        settings.try_emplace(lower_ascii(trim(line.substr(0, line.find('=')))),
                             trim(line.substr(line.find('=') + 1)));
    }
}

/// Looks up settings in the environment first, then in one profile of the AWS files.
class Sources {
  public:
    Sources(const Environment& environment, const AwsFiles& files) : environment_(environment) {
        name_ = variable("AWS_PROFILE");
        if (name_.empty()) name_ = "default";
        read_section(files.credentials, name_, profile_);
        read_section(files.config, "profile " + name_, profile_);
        if (name_ == "default") read_section(files.config, name_, profile_);
    }

    [[nodiscard]] std::string variable(const std::string& name) const {
        return std::string(trim(environment_(name)));
    }
    [[nodiscard]] std::string setting(const std::string& name) const {
        const auto found = profile_.find(name);
        return found == profile_.end() ? "" : found->second;
    }
    [[nodiscard]] std::string first_of(const std::vector<std::string>& variables,
                                       const std::string& name) const {
        for (const std::string& one : variables) {
            if (std::string value = variable(one); !value.empty()) return value;
        }
        return setting(name);
    }
    [[nodiscard]] std::string profile_text() const {
        return "the profile '" + printable(name_) + "' in ~/.aws";
    }

  private:
    const Environment& environment_;
    std::string name_;
    Parameters profile_;
};

Result<void> read_key(const Sources& sources, S3Settings& settings) {
    AccessKey& key = settings.key;
    key = {sources.variable("AWS_ACCESS_KEY_ID"), sources.variable("AWS_SECRET_ACCESS_KEY"),
           sources.variable("AWS_SESSION_TOKEN")};
    settings.key_source = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
    if (key.id.empty() != key.secret.empty()) {
        return invalid("only one of " + settings.key_source + " is set", "set both, or neither");
    }
    if (key.id.empty()) {
        key = {sources.setting("aws_access_key_id"), sources.setting("aws_secret_access_key"),
               sources.setting("aws_session_token")};
        settings.key_source = sources.profile_text();
        // A profile with role_arn is meant to assume that role, so its own key is the wrong
        // identity.
        if (!sources.setting("role_arn").empty() || key.id.empty() || key.secret.empty()) key = {};
    }
    if (!is_one_word(key.id) || !is_one_word(key.session_token)) {
        return invalid("the access key or session token has whitespace or a control character",
                       "check " + settings.key_source + ", and AWS_SESSION_TOKEN");
    }
    return {};
}

Result<void> read_endpoint(const Sources& sources, std::string text, S3Settings& settings) {
    if (text.empty()) {
        text = sources.first_of({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}, "endpoint_url");
    }
    if (text.empty()) return {};
    auto url = http::parse_url(text);
    // `parse_url` leaves an unparsable port in the host.
    const bool has_bad_port = url && url->endpoint.host.contains(':') && !text.contains("]:");
    // The error omits the URL, which may contain a password.
    if (!url || has_bad_port || !is_one_word(text) || text.find_first_of("@?#%") != text.npos) {
        return invalid("the S3 endpoint is not a valid URL",
                       "set AWS_ENDPOINT_URL to https://HOST[:PORT] or http://HOST[:PORT]");
    }
    if (!url->path.ends_with('/')) url->path += '/';
    settings.endpoint = *std::move(url);
    return {};
}

}  // namespace

bool is_valid_region(std::string_view region) {
    return !region.empty() && region.size() < 64 && is_made_of(lower_ascii(region), "-_");
}

Result<S3Settings> read_s3_settings(const Location& location, const Environment& environment,
                                    const AwsFiles& files) {
    const Sources sources(environment, files);
    S3Settings settings;
    settings.bucket = location.bucket;
    settings.prefix = location.prefix;
    DLOG_TRY(read_key(sources, settings));
    DLOG_TRY(read_endpoint(sources, location.endpoint, settings));
    settings.ca_file = sources.first_of({"AWS_CA_BUNDLE"}, "ca_bundle");
    std::string region = location.region;
    if (region.empty()) region = sources.first_of({"AWS_REGION", "AWS_DEFAULT_REGION"}, "region");
    settings.has_region = !region.empty();
    if (settings.has_region) settings.region = region;
    if (!is_valid_region(settings.region)) {
        return invalid("'" + printable(region) + "' is not a region",
                       "set AWS_REGION to a name such as eu-central-1");
    }
    const std::string attempts = sources.first_of({"AWS_MAX_ATTEMPTS"}, "max_attempts");
    if (attempts.empty()) return settings;
    if (!parse_into(attempts, settings.attempts_max) || settings.attempts_max < 1) {
        return invalid("'" + printable(attempts) + "' is not a number of attempts",
                       "set AWS_MAX_ATTEMPTS to 1 or more");
    }
    return settings;
}

http::Url bucket_url(const S3Settings& settings) {
    const std::string domain = settings.region.starts_with("cn-") ? ".com.cn" : ".com";
    http::Url url = settings.endpoint.value_or(
        http::Url{.is_secure = true,
                  .endpoint = {"s3." + settings.region + ".amazonaws" + domain, 443},
                  .path = "/"});
    // Use virtual-hosted style only for AWS, whose wildcard certificate covers one label. Other
    // servers often have no DNS names for buckets.
    if (!settings.endpoint && is_made_of(settings.bucket, "-")) {
        url.endpoint.host.insert(0, settings.bucket + '.');
    } else {
        url.path += settings.bucket + '/';
    }
    return url;
}

}  // namespace dlog::objects
