#include "pgtypes/zones.h"

#include <algorithm>

#include "base/ascii.h"
#include "pgtypes/fields.h"
#include "pgtypes/time_input.h"

namespace dlog::pgtypes {
namespace {

struct OffsetNames {
    std::int32_t minutes;
    std::string_view standard;
    std::string_view daylight = {};
};

constexpr OffsetNames kOffsetNames[] = {
    {-600, "HST TAHT"},
    {-570, "MART"},
    {-540, "AKST GAMT"},
    {-480, "PST", "AKDT"},
    {-420, "MST", "PDT"},
    {-360, "CST GALT", "MDT"},
    {-300, "ACT COT EST PET", "CDT"},
    {-240, "AMT AST BOT", "EDT"},
    {-210, "NFT NST"},
    {-180, "BRA BRT GFT PMST UYT WGT", "ADT CLST PYST"},
    {-150, "", "NDT"},
    {-120, "FNT", "BRST PMDT UYST WGST"},
    {-60, "AZOT EGT", "FNST"},
    {0, "GMT UCT UT UTC WET Z ZULU", "AZOST EGST"},
    {60, "CET MET MEZ WAT", "BST WETDST"},
    {120, "EET IST SAST", "BDST CEST CETDST MEST MESZ METDST"},
    {180, "EAT FET", "EEST EETDST IDT"},
    {210, "IRT"},
    {240, "MUT RET SCT", "MSD"},
    {270, "AFT"},
    {300, "MVT PKT TFT TJT UZT", "MUST"},
    {345, "NPT"},
    {360, "ALMT BDT BTT XJT", "KGST PKST UZST YEKST"},
    {390, "MMT"},
    {420, "CXT ICT WAST", "ALMST"},
    {480, "AWST BNT BORT CCT HKT MYT PHT", "WADT"},
    {525, "ACWST"},
    {540, "JAYT JST KST PWT", "AWSST ULAST WDT"},
    {570, "ACST CAST"},
    {600, "AEST CHUT DDUT LIGT MPT PGT TRUT YAPT", "KDT"},
    {630, "LHST", "ACDT ACSST CADT SADT"},
    {660, "PONT VUT", "AEDT AESST"},
    {720, "FJT GILT MHT NZST NZT TVT WAKT WFT"},
    {765, "CHAST"},
    {780, "TOT", "FJST NZDT"},
    {825, "", "CHADT"},
};

constexpr std::pair<std::string_view, std::string_view> kZoneAbbreviations[] = {
    {"America/Argentina/Buenos_Aires", "ARST ART"},
    {"America/Asuncion", "PYT"},
    {"America/Caracas", "VET"},
    {"America/Guyana", "GYT"},
    {"America/Santiago", "CLT"},
    {"Antarctica/Davis", "DAVT"},
    {"Antarctica/Mawson", "MAWT"},
    {"Asia/Anadyr", "ANAST ANAT"},
    {"Asia/Ashgabat", "TMT"},
    {"Asia/Baku", "AZST AZT"},
    {"Asia/Bishkek", "KGT"},
    {"Asia/Colombo", "LKT"},
    {"Asia/Irkutsk", "IRKST IRKT"},
    {"Asia/Kamchatka", "PETST PETT"},
    {"Asia/Krasnoyarsk", "KRAST KRAT"},
    {"Asia/Magadan", "MAGST MAGT"},
    {"Asia/Novosibirsk", "NOVST NOVT"},
    {"Asia/Omsk", "OMSST OMST"},
    {"Asia/Singapore", "SGT"},
    {"Asia/Tbilisi", "GEST GET"},
    {"Asia/Ulaanbaatar", "ULAT"},
    {"Asia/Vladivostok", "VLAST VLAT"},
    {"Asia/Yakutsk", "YAKST YAKT"},
    {"Asia/Yekaterinburg", "YEKT"},
    {"Asia/Yerevan", "AMST"},
    {"Atlantic/Stanley", "FKST FKT"},
    {"Australia/Lord_Howe", "LHDT"},
    {"Europe/Moscow", "MSK"},
    {"Europe/Volgograd", "VOLT"},
    {"Indian/Chagos", "IOT"},
    {"Pacific/Easter", "EASST EAST"},
    {"Pacific/Fakaofo", "TKT"},
    {"Pacific/Kiritimati", "LINT"},
    {"Pacific/Kosrae", "KOST"},
    {"Pacific/Niue", "NUT"},
    {"Pacific/Rarotonga", "CKT"},
};

/// Zones that have had no other abbreviations since 1997, or since 1984 for those west of
/// Greenwich. Daylight saving time is one hour ahead.
struct CommonZones {
    std::int32_t minutes;
    std::string_view standard;
    std::string_view daylight;
    std::string_view zones;
};

constexpr CommonZones kCommonZones[] = {
    {-600, "HST", "", "HST Pacific/Honolulu"},
    {-540, "AKST", "AKDT", "America/Anchorage"},
    {-480, "PST", "PDT", "America/Los_Angeles US/Pacific PST8PDT"},
    {-420, "MST", "MDT", "MST America/Denver America/Phoenix US/Mountain MST7MDT"},
    {-360, "CST", "CDT", "America/Chicago America/Mexico_City US/Central CST6CDT"},
    {-300, "EST", "EDT", "EST America/New_York America/Toronto US/Eastern EST5EDT"},
    {-180, "-03", "-02", "America/Sao_Paulo"},
    {0, "GMT", "BST", "Europe/London"},
    {0, "WET", "WEST", "WET Europe/Lisbon"},
    {60, "CET", "CEST",
     "Europe/Amsterdam Europe/Berlin Europe/Brussels Europe/Budapest Europe/Copenhagen "
     "Europe/Madrid Europe/Oslo Europe/Paris Europe/Prague Europe/Rome Europe/Stockholm "
     "Europe/Vienna Europe/Warsaw Europe/Zurich CET"},
    {120, "EET", "EEST", "EET Europe/Athens Europe/Bucharest Europe/Helsinki Europe/Kyiv"},
    {330, "IST", "", "Asia/Calcutta Asia/Kolkata"},
    {480, "+08", "", "Asia/Singapore"},
    {480, "CST", "", "Asia/Shanghai"},
    {480, "HKT", "", "Asia/Hong_Kong"},
    {540, "JST", "", "Asia/Tokyo"},
    {540, "KST", "", "Asia/Seoul"},
    {600, "AEST", "AEDT", "Australia/Brisbane Australia/Melbourne Australia/Sydney"},
    {720, "NZST", "NZDT", "Pacific/Auckland"},
};

std::vector<Abbreviation> list_abbreviations() {
    std::vector<Abbreviation> all;
    const auto add = [&](std::string_view names, std::int32_t minutes, bool is_daylight,
                         std::string_view zone) {
        for (Scanner rest(names); !rest.at_end(); rest.skip_whitespace())
            all.push_back({rest.take_while([](char c) { return c != ' '; }), minutes * 60,
                           is_daylight, zone});
    };
    for (const OffsetNames& names : kOffsetNames) {
        add(names.standard, names.minutes, false, {});
        add(names.daylight, names.minutes, true, {});
    }
    for (const auto& [zone, names] : kZoneAbbreviations) add(names, 0, false, zone);
    std::ranges::sort(all, {}, &Abbreviation::name);
    return all;
}

}  // namespace

const std::vector<Abbreviation>& all_abbreviations() {
    static const auto* const all = new std::vector(list_abbreviations());
    return *all;
}

const Abbreviation* find_abbreviation(std::string_view name) {
    const std::string upper = upper_ascii(name);
    const auto found = std::ranges::lower_bound(all_abbreviations(), std::string_view(upper), {},
                                                &Abbreviation::name);
    return found != all_abbreviations().end() && found->name == upper ? &*found : nullptr;
}

std::string abbreviation_at(std::string_view zone, std::int64_t local_us, std::int32_t offset_s) {
    constexpr std::int64_t k1997Us = 852'076'800 * kSecondUs;
    constexpr std::int64_t k1984Us = 441'763'200 * kSecondUs;
    if (zone == "UTC" || zone == "Etc/UTC") return "UTC";
    if (zone == "GMT" || zone == "Etc/GMT") return "GMT";
    if (zone.starts_with("Etc/GMT"))
        return (offset_s < 0 ? "-" : "+") +
               std::to_string(100 + std::abs(offset_s) / 3600).substr(1);
    for (const CommonZones& common : kCommonZones) {
        const std::size_t at = common.zones.find(zone);
        if (local_us < (common.minutes < 0 ? k1984Us : k1997Us) || at == std::string_view::npos ||
            (at > 0 && common.zones[at - 1] != ' ') ||
            common.zones.substr(at, common.zones.find(' ', at) - at) != zone)
            continue;
        if (offset_s == common.minutes * 60) return std::string(common.standard);
        if (offset_s == (common.minutes + 60) * 60) return std::string(common.daylight);
    }
    return {};
}

std::optional<std::int32_t> posix_offset_s(std::string_view name) {
    Scanner text(name);
    if (text.take('<')) {
        text.take_while([](char c) { return c != '>'; });
        text.take('>');
    } else {
        text.take_while(is_letter);
    }
    const bool is_ahead = text.take('-');
    if (!is_ahead) text.take('+');
    const auto seconds = parse_offset(text.rest());
    // Reject more than two hour digits, because POSIX would read "0100" as 100 hours.
    if (!seconds || text.take_digits().size() > 2) return std::nullopt;
    return is_ahead ? *seconds : -*seconds;
}

std::optional<std::int32_t> fixed_offset_s(std::string_view name) {
    const Abbreviation* const known = find_abbreviation(name);
    return known != nullptr && known->zone.empty() ? known->offset_s : posix_offset_s(name);
}

std::int32_t offset_at_local(contract::TimeZone& zone, std::int64_t local_us) {
    const std::int32_t later_s = zone.offset_s(local_us + kDayUs);
    const bool is_later = zone.offset_s(local_us - later_s * kSecondUs) == later_s;
    if (is_later) return later_s;
    const std::int32_t earlier_s = zone.offset_s(local_us - kDayUs);
    // MSK has the meaning that it had at the instant to which the time resolves.
    const Abbreviation* const known = find_abbreviation(zone.name());
    if (known == nullptr || known->zone.empty()) return earlier_s;
    return zone.offset_s(local_us - earlier_s * kSecondUs);
}

}  // namespace dlog::pgtypes
