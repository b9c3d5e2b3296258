#include "pgtypes/types.h"

#include <algorithm>
#include <iterator>

#include "base/ascii.h"
#include "base/assert.h"

namespace dlog::pgtypes {

namespace {

using contract::Type;

constexpr PgType kTypes[] = {
    // In the order of contract::Type.
    {"bool", 16, 1000, 1, Type::kBool},
    {"int2", 21, 1005, 2, Type::kInt16},
    {"int4", 23, 1007, 4, Type::kInt32},
    {"int8", 20, 1016, 8, Type::kInt64},
    {"float4", 700, 1021, 4, Type::kFloat},
    {"float8", 701, 1022, 8, Type::kDouble},
    {"date", 1082, 1182, 4, Type::kDate},
    {"time", 1083, 1183, 8, Type::kTime},
    {"timestamp", 1114, 1115, 8, Type::kTimestamp},
    {"timestamptz", 1184, 1185, 8, Type::kTimestampTz},
    {"numeric", 1700, 1231, -1, Type::kNumeric},
    {"interval", 1186, 1187, 16, Type::kInterval},
    {"uuid", 2950, 2951, 16, Type::kUuid},
    {"text", 25, 1009, -1, Type::kText},
    {"json", 114, 199, -1, Type::kJson},
    {"bytea", 17, 1001, -1, Type::kBytes},

    {"varchar", 1043, 1015, -1, Type::kText},
    {"bpchar", 1042, 1014, -1, Type::kText},
    {"name", 19, 1003, 64, Type::kText},
    {"unknown", 705, -1, -2, Type::kText},
    {"oid", 26, 1028, 4, Type::kInt64, Form::kUnsigned},
    {"xid", 28, 1011, 4, Type::kInt64, Form::kUnsigned},
    {"cid", 29, 1012, 4, Type::kInt64, Form::kUnsigned},
    {"char", 18, 1002, 1, Type::kText, Form::kChar},
    {"jsonb", 3802, 3807, -1, Type::kJson, Form::kJsonb},
    {"timetz", 1266, 1270, 12, Type::kText, Form::kTimeTz},
    {"bit", 1560, 1561, -1, Type::kText, Form::kBits},
    {"varbit", 1562, 1563, -1, Type::kText, Form::kBits},
    // In PostgreSQL the OIDs of an extension vary, so clients look them up in `pg_type`.
    {"vector", 16100, 16101, -1, Type::kText, Form::kVector},

    {"void", 2278, -1, 4, Type::kText, Form::kText},
    {"xml", 142, 143, -1, Type::kText, Form::kText},
    {"inet", 869, 1041, -1, Type::kText, Form::kInet},
    {"cidr", 650, 651, -1, Type::kText, Form::kCidr},
    {"macaddr", 829, 1040, 6, Type::kText, Form::kMac},
    {"macaddr8", 774, 775, 8, Type::kText, Form::kMac},
    {"tid", 27, 1010, 6, Type::kText, Form::kTid},
    {"point", 600, 1017, 16, Type::kText, Form::kShape},
    {"lseg", 601, 1018, 32, Type::kText, Form::kShape},
    {"path", 602, 1019, -1, Type::kText, Form::kShape},
    {"box", 603, 1020, 32, Type::kText, Form::kShape},
    {"polygon", 604, 1027, -1, Type::kText, Form::kShape},
    {"line", 628, 629, 24, Type::kText, Form::kShape},
    {"circle", 718, 719, 24, Type::kText, Form::kShape},
    {"int4range", 3904, 3905, -1, Type::kText, Form::kRange, 23},
    {"int8range", 3926, 3927, -1, Type::kText, Form::kRange, 20},
    {"numrange", 3906, 3907, -1, Type::kText, Form::kRange, 1700},
    {"daterange", 3912, 3913, -1, Type::kText, Form::kRange, 1082},
    {"tsrange", 3908, 3909, -1, Type::kText, Form::kRange, 1114},
    {"tstzrange", 3910, 3911, -1, Type::kText, Form::kRange, 1184},
    {"int4multirange", 4451, 6150, -1, Type::kText, Form::kMultirange, 3904},
    {"int8multirange", 4536, 6157, -1, Type::kText, Form::kMultirange, 3926},
    {"nummultirange", 4532, 6151, -1, Type::kText, Form::kMultirange, 3906},
    {"datemultirange", 4535, 6155, -1, Type::kText, Form::kMultirange, 3912},
    {"tsmultirange", 4533, 6152, -1, Type::kText, Form::kMultirange, 3908},
    {"tstzmultirange", 4534, 6153, -1, Type::kText, Form::kMultirange, 3910},
};

template <class Test>
const PgType* find_if(const Test& test) {
    const auto* const found = std::ranges::find_if(kTypes, test);
    return found == std::end(kTypes) ? nullptr : found;
}

}  // namespace

std::span<const PgType> all_types() {
    return kTypes;
}

const PgType& type_of(Type stored) {
    const PgType& type = kTypes[static_cast<std::size_t>(stored)];
    DLOG_ASSERT(type.stored == stored);
    return type;
}

const PgType* find_type(std::int32_t oid) {
    if (oid <= 0) return nullptr;
    return find_if([&](const PgType& type) { return type.oid == oid || type.array_oid == oid; });
}

const PgType* find_type(std::string_view name) {
    return find_if([&](const PgType& type) { return equal_ignoring_case(type.name, name); });
}

}  // namespace dlog::pgtypes
