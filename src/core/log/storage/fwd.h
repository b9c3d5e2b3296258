/// Forward declarations of this module's types.
#pragma once

namespace dlog::storage {

class CommitIndex;
class DirtyScan;
class GroupCleaner;
class LatestRecords;
class Log;
class OffsetMap;
struct BatchKeys;
struct Cleanable;
struct CleaningRules;
struct EpochStart;
struct FileRead;
struct FileSlice;
struct HashKey;
struct KeyStatus;
struct Truncation;
struct LogImage;
struct LostRange;
struct Retired;
struct TimeScan;
struct Unmet;

}  // namespace dlog::storage
